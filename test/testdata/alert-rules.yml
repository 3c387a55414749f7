# Input for "promtool test rules". nas-a is upgraded, and nas-b stops exporting metrics.
rule_files: [../../cmd/btrmesh/assets/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'btrmesh_build_info{instance="nas-a",version="1"}', values: 1+0x5 stale}
      - {series: 'btrmesh_build_info{instance="nas-a",version="2"}', values: _x6 1+0x30}
      - {series: 'btrmesh_build_info{instance="nas-b",version="1"}', values: 1+0x5 stale}
    alert_rule_test:
      - eval_time: 20m
        alertname: BtrmeshInstanceSilent
        exp_alerts:
          - exp_labels: {instance: nas-b, severity: critical}
            exp_annotations:
              summary: nas-b has stopped exporting btrmesh metrics
              action: systemctl status btrmesh
