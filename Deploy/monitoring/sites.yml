# Which site needs me? Rules for Prometheus that gets `sink = "prometheus"`, with `shared_backend` and `health` in each [site].
# Name this file under rule_files. A site that is given up is forgotten after 15 days.
groups:
  - name: covey-sites
    rules:
      - record: gateway:covey_report_due:seconds
        expr: max by (site, gateway) (last_over_time(sensor_due{device="(health)"}[15d]))
      # The last report of each gateway that is not silent. The others report a dead one.
      - record: gateway:covey_state
        expr: max by (site, gateway) (last_over_time(sensor_state{device="(health)"}[3d])) and gateway:covey_report_due:seconds > time()
      # 0 ok, 1 degraded, 2 failed, 3 silent.
      - record: site:covey_state
        expr: max by (site) (gateway:covey_state) or max by (site) (gateway:covey_report_due:seconds) * 0 + 3
      - record: site:covey_alarms
        expr: max by (site) (last_over_time(sensor_alarms{device="(health)"}[3d]) and on (site, gateway) gateway:covey_state)
      - record: site:covey_backlog
        expr: sum by (site) (last_over_time(sensor_backlog{device="(health)"}[3d]) and on (site, gateway) gateway:covey_state)
      - record: site:covey_boards_alive
        expr: max by (site) (last_over_time(sensor_boards_alive{device="(health)"}[3d]) and on (site, gateway) gateway:covey_state)
      - alert: CoveySiteSilent
        expr: site:covey_state == 3
        for: 5m
        annotations: {summary: "{{ $labels.site }} has sent no report in time: its power or its uplink is gone"}
      - alert: CoveySiteSick
        expr: site:covey_state > 0 < 3
        for: 20m
        annotations: {summary: "{{ $labels.site }} has a fault; covey status there says which"}
      - alert: CoveySiteAlarm
        expr: site:covey_alarms > 0
        annotations: {summary: "{{ $labels.site }} has an alarm"}
