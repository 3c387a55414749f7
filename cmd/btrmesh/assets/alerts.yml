# Prometheus alerting rules for btrmesh. Add this file to rule_files in prometheus.yml.
groups:
  - name: btrmesh
    rules:
      - alert: BtrmeshShareAtRisk
        expr: min by (source, pool, share) (btrmesh_share_safe unless btrmesh_share_away == 1) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.share }} on {{ $labels.source }} is at risk"
          action: "btrmesh status"
      - alert: BtrmeshCopyProblem
        expr: max by (source, share, holder, place) (btrmesh_copy_problem) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.share }} in {{ $labels.place }} of {{ $labels.holder }} has a problem"
          action: "btrmesh status {{ $labels.share }}"
      - alert: BtrmeshReplicaLate
        expr: >-
          time() - btrmesh_task_fresh_timestamp_seconds
          > on (instance, task) 3 * btrmesh_task_frequency_seconds
          and on (instance, task) btrmesh_task_late == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica of {{ $labels.task }} on {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          action: "btrmesh task show {{ $labels.task }}"
      - alert: BtrmeshTaskFails
        expr: increase(btrmesh_task_runs_total{result="failed"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }} on {{ $labels.instance }} fails repeatedly"
          action: "btrmesh task history {{ $labels.task }} --failed"
      - alert: BtrmeshApplianceAway
        expr: btrmesh_appliance_up == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.appliance }} does not answer {{ $labels.instance }}"
          action: "btrmesh doctor {{ $labels.appliance }}"
      - alert: BtrmeshPoolFull
        expr: btrmesh_pool_free_bytes / btrmesh_pool_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Pool {{ $labels.pool }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
      - alert: BtrmeshGrantUsedUp
        expr: btrmesh_grant_used_bytes / btrmesh_grant_quota_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.source }} has used {{ $value | humanizePercentage }} of its quota in {{ $labels.pool }} of {{ $labels.instance }}"
          action: "sudo btrmesh pool allow {{ $labels.pool }} {{ $labels.source }} --quota SIZE"
      - alert: BtrmeshClockWrong
        expr: abs(btrmesh_appliance_clock_offset_seconds) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.appliance }} and {{ $labels.instance }} differ by {{ $value | humanizeDuration }}"
      - alert: BtrmeshServiceOff
        expr: btrmesh_service_on == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not replicating: the service is off"
          action: "sudo btrmesh service on"
      - alert: BtrmeshCritical
        expr: btrmesh_condition{level="critical"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.code }} {{ $labels.subject }}"
          action: "btrmesh status"
      - alert: BtrmeshSilent
        expr: absent(btrmesh_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No btrmesh instance is exporting metrics"
      - alert: BtrmeshInstanceSilent
        expr: max by (instance) (max_over_time(btrmesh_build_info[7d])) unless on (instance) btrmesh_build_info
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped exporting btrmesh metrics"
          action: "systemctl status btrmesh"
