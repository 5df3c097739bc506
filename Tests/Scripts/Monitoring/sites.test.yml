rule_files: [../../../Deploy/monitoring/sites.yml]
tests:
  # In `farm` one of two boards dies, `mill` falls silent, and `barn` has an alarm. `shed` reports only once an hour.
  - interval: 10m
    input_series:
      - { series: 'sensor_due{device="(health)",site="farm",gateway="north"}', values: 1200+600x12 }
      - { series: 'sensor_state{device="(health)",site="farm",gateway="north"}', values: 0 0 1x10 }
      - { series: 'sensor_due{device="(health)",site="farm",gateway="south"}', values: 1200 }
      - { series: 'sensor_state{device="(health)",site="farm",gateway="south"}', values: 2 }
      - { series: 'sensor_due{device="(health)",site="mill",gateway="north"}', values: 1200 }
      - { series: 'sensor_state{device="(health)",site="mill",gateway="north"}', values: 0 }
      - { series: 'sensor_due{device="(health)",site="barn",gateway="north"}', values: 1200+600x12 }
      - { series: 'sensor_state{device="(health)",site="barn",gateway="north"}', values: 0x12 }
      - { series: 'sensor_alarms{device="(health)",site="barn",gateway="north"}', values: 1x12 }
      - { series: 'sensor_due{device="(health)",site="shed",gateway="north"}', values: 8100 _x5 11700 }
      - { series: 'sensor_state{device="(health)",site="shed",gateway="north"}', values: 0 _x5 0 }
      - { series: 'sensor_backlog{device="(health)",site="shed",gateway="north"}', values: 7 }
      - { series: 'sensor_boards_alive{device="(health)",site="shed",gateway="north"}', values: 1 }
    promql_expr_test:
      - expr: sum by (site) (site:covey_state)
        eval_time: 110m
        exp_samples:
          - { labels: '{site="farm"}', value: 1 }
          - { labels: '{site="mill"}', value: 3 }
          - { labels: '{site="barn"}', value: 0 }
          - { labels: '{site="shed"}', value: 0 }
      - expr: count by (alertname, site) (ALERTS{alertstate="firing"})
        eval_time: 110m
        exp_samples:
          - { labels: '{alertname="CoveySiteSick",site="farm"}', value: 1 }
          - { labels: '{alertname="CoveySiteSilent",site="mill"}', value: 1 }
          - { labels: '{alertname="CoveySiteAlarm",site="barn"}', value: 1 }
      - { expr: sum(site:covey_backlog) + sum(site:covey_boards_alive), eval_time: 110m, exp_samples: [{ value: 8 }] }
