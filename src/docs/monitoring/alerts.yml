# Alert rules for Prometheus. They treat each job as one cluster. What to do about an alert: ../alarms.md

groups:
  - name: confman
    rules:
      - alert: ConfmanNodeDown
        expr: up{job=~"confman.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          runbook: src/docs/alarms.md#node-down
      - alert: ConfmanNodeNotReady
        expr: confman_ready == 0 or confman_starting == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but clients cannot use it"
          runbook: src/docs/alarms.md#node-not-ready
      - alert: ConfmanNoLeader
        expr: max by (job) (confman_raft_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: it accepts no writes"
          runbook: src/docs/alarms.md#no-leader
      - alert: ConfmanGroupNoLeader
        expr: max by (job, group) (confman_group_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has no leader: its namespaces accept no writes"
          runbook: src/docs/alarms.md#no-leader
      - alert: ConfmanLeaderChanges
        expr: max by (job) (increase(confman_raft_leader_changes_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} changes its leader again and again"
          runbook: src/docs/alarms.md#leader-changes
      - alert: ConfmanNodeBlocked
        expr: increase(confman_runtime_blocked_seconds_total[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} did not run for {{ $value | humanizeDuration }} in a quarter of an hour"
          runbook: src/docs/alarms.md#node-blocked
      - alert: ConfmanNodeLags
        expr: max by (job) (confman_raft_committed_entries) - on (job) group_right () confman_raft_applied_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} log entries behind"
          runbook: src/docs/alarms.md#node-lags
      - alert: ConfmanNoProgress
        expr: confman_stalled_replicas > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} makes no progress, and serves old data"
          runbook: src/docs/alarms.md#no-progress
      - alert: ConfmanSlowLink
        expr: confman_link_round_trip_seconds and confman_link_slow == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The round trip from {{ $labels.instance }} to node {{ $labels.peer }} is {{ $value | humanizeDuration }}"
          runbook: src/docs/alarms.md#slow-link
      - alert: ConfmanAlarm
        expr: max by (job, kind) (confman_alarms) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has the alarm {{ $labels.kind }}"
          runbook: src/docs/alarms.md#alarm
      - alert: ConfmanTrouble
        # The excluded kinds have alerts of their own.
        expr: confman_troubles{kind!~"disk-full|disk-slow|slow-link|certificate-expires|hooks-failing"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}"
          runbook: src/docs/alarms.md#alarm
      - alert: ConfmanDiskFull
        expr: confman_storage_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full: it accepts no writes"
          runbook: src/docs/alarms.md#disk-full
      - alert: ConfmanDiskFillsUp
        expr: predict_linear(confman_storage_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          runbook: src/docs/alarms.md#disk-full
      - alert: ConfmanSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(confman_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          runbook: src/docs/alarms.md#disk-slow
      - alert: ConfmanSlowWrites
        expr: histogram_quantile(0.99, sum by (job, le) (rate(confman_write_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred writes to {{ $labels.job }} takes {{ $value | humanizeDuration }}"
          runbook: src/docs/alarms.md#slow-writes
      - alert: ConfmanRequestsFail
        expr: >-
          sum by (job, problem) (rate(confman_requests_refused_total{problem=~"internal|outcome-unknown|overloaded|storage-full"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Requests to {{ $labels.job }} fail with {{ $labels.problem }}"
          runbook: src/docs/alarms.md#requests-fail
      - alert: ConfmanCertificateExpires
        expr: confman_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A certificate ({{ $labels.kind }}) of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: src/docs/alarms.md#certificate-expires
      - alert: ConfmanApiKeyExpires
        expr: min by (job) (confman_api_key_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "An API key of {{ $labels.job }} expires in {{ $value | humanizeDuration }}"
          runbook: src/docs/alarms.md#api-key-expires
      - alert: ConfmanQuotaNearlyUsed
        expr: max by (job) (confman_quota_used_ratio) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of a quota of {{ $labels.job }} is used"
          runbook: src/docs/alarms.md#quota-nearly-used
      - alert: ConfmanMasterKeyMissing
        expr: confman_master_key_missing == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks the master key"
          runbook: src/docs/alarms.md#master-key-missing
      - alert: ConfmanChangeFailed
        expr: max by (job) (confman_changes_failed) > 0
        for: 0m
        labels: { severity: critical }
        annotations:
          summary: "A change of {{ $labels.job }} was not published or reverted at its time"
          runbook: src/docs/alarms.md#change-failed
      - alert: ConfmanChangeOverdue
        expr: max by (job) (confman_changes_overdue) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A change of {{ $labels.job }} still waits after its time"
          runbook: src/docs/alarms.md#change-overdue
      - alert: ConfmanInstancesRejecting
        expr: sum by (job) (confman_instance_processes{status="rejected"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Applications reject the values that they get from {{ $labels.job }}"
          runbook: src/docs/alarms.md#instances-rejecting
      - alert: ConfmanHookFailing
        expr: max by (job, hook) (confman_hook_failures) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The hook {{ $labels.hook }} of {{ $labels.job }} cannot deliver its messages"
          runbook: src/docs/alarms.md#hooks-failing
      - alert: ConfmanNoBackup
        # The second line excludes clusters that are younger than that.
        expr: >-
          time() - max by (job) (max_over_time(confman_backup_last_success_timestamp_seconds[2d])) > 36 * 3600
          and on (job) group by (job) (confman_build_info offset 36h)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no backup for a day and a half"
          runbook: src/docs/alarms.md#no-backup
