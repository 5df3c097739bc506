rule_files: [../../../Deploy/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="covey"}', values: 1x9 0x60 }
      - { series: covey_health, values: 0x9 2x60 }
      - { series: covey_alarms_active, values: 0x9 1x60 }
      - { series: covey_ledger_balanced, values: 1x9 0x60 }
      - { series: covey_sink_readings_evicted_total, values: 0x9 1+1x60 }
      - { series: covey_sink_readings_pending, values: 0x9 20000+100x60 }
      - { series: 'covey_child_state{state="quarantined"}', values: 0x9 1x60 }
    promql_expr_test:
      - { expr: count(ALERTS), eval_time: 9m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 60m, exp_samples: [{ value: 7 }] }
