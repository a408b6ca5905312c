# Health: open to all.

> leader nobody GET /health
< 200 OK
< content-type: application/json
<
< {
<   "status": "healthy"
< }

> leader nobody HEAD /health
< 200 OK
< content-type: application/json

> leader nobody GET /health/ready
< 200 OK
< content-type: application/json
<
< {
<   "status": "ready",
<   "leader": "http://<node 1>"
< }

> follower nobody GET /health/ready
< 200 OK
< content-type: application/json
<
< {
<   "status": "ready",
<   "leader": "http://<node 1>"
< }

> leader nobody HEAD /health/ready
< 200 OK
< content-type: application/json

A key that nobody knows does no harm where none is needed.
> leader stranger GET /health
< 200 OK
< content-type: application/json
<
< {
<   "status": "healthy"
< }

The metrics of a node are for those who have a key.

> follower reader GET /metrics
< 200 OK
< content-type: text/plain; version=0.0.4; charset=utf-8
<
< confman_starting gauge
< confman_log_lines_dropped_total counter
< process_cpu_seconds_total counter
< process_resident_memory_bytes gauge
< process_virtual_memory_bytes gauge
< process_threads gauge
< process_start_time_seconds gauge
< process_open_fds gauge
< process_max_fds gauge
< confman_runtime_blocked_total counter
< confman_runtime_blocked_seconds_total counter
< confman_log_sync_duration_seconds histogram
< confman_peer_round_trip_seconds histogram
< confman_build_info gauge
< confman_ready gauge
< confman_write_duration_seconds histogram
< confman_storage_free_bytes gauge
< confman_storage_full gauge
< confman_history_bytes gauge
< confman_watchers gauge
< confman_raft_has_leader gauge
< confman_raft_is_leader gauge
< confman_raft_leader_changes_total counter
< confman_raft_committed_entries gauge
< confman_raft_applied_entries gauge
< confman_raft_apply_lag_entries gauge
< confman_age_seconds gauge
< confman_stalled_replicas gauge
< confman_master_key_missing gauge
< confman_changes_failed gauge
< confman_changes_overdue gauge
< confman_troubles gauge
< confman_link_round_trip_seconds gauge
< confman_link_slow gauge
< confman_api_key_expiry_timestamp_seconds gauge
< confman_quota_used_ratio gauge
< confman_alarms gauge
< confman_backup_last_success_timestamp_seconds gauge
< confman_rollouts_aborted_total counter
< http_server_request_duration_seconds histogram
< confman_requests_refused_total counter
< confman_instance_processes gauge
< confman_instance_processes_failing_requests gauge
< confman_instance_reports_dropped_total counter
< confman_hook_failures gauge

> follower reader HEAD /metrics
< 200 OK
< content-type: text/plain; version=0.0.4; charset=utf-8

> follower nobody GET /metrics
< 401 Unauthorized
< content-type: application/problem+json
< www-authenticate: Bearer realm="confman"
<
< {
<   "type": "https://confman/errors/unauthorized",
<   "title": "Authentication required",
<   "status": 401,
<   "detail": "missing API key: send it as 'X-API-Key: ...' or 'Authorization: Bearer ...'",
<   "instance": "/metrics",
<   "requestId": "<request id>",
<   "cause": "missing API key",
<   "docs": "/docs/errors#unauthorized"
< }
