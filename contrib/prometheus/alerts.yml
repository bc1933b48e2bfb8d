# Prometheus alerting rules for Corral. Add this file to rule_files in
# prometheus.yml. The rules assume that the scrape job is named "corral". The
# metrics are described in docs/reference/metrics.md, and the response to each
# alert in docs/reference/messages.md.
groups:
  - name: corral
    rules:
      - alert: CorralDown
        expr: up{job="corral"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
      # The other critical alerts need the metrics of a running server. This
      # alert also fires when service discovery has removed all targets.
      - alert: CorralUnavailable
        expr: >-
          max by (job) (up{job="corral"}) == 0 or absent(up{job="corral"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape any server of {{ $labels.job }}'
      - alert: CorralNotServing
        expr: corral_serving == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} is not serving clients; see /readyz for the
            reason
      - alert: CorralWithoutLeader
        expr: >-
          max by (job) (corral_members) > 1
          unless on (job) count by (job) (corral_role{role="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            Ensemble {{ $labels.job }} has no leader and cannot accept writes
      - alert: CorralSeveralLeaders
        expr: count by (job) (corral_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            More than one server of {{ $labels.job }} reports that it is the
            leader
      - alert: CorralFollowerMissing
        expr: synced_followers < quorum_size - 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Some followers of leader {{ $labels.instance }} are down or not in
            sync (synced followers: {{ $value }})
      - alert: CorralLearnerBehind
        expr: corral_peer_lag > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Server {{ $labels.peer }} is {{ $value }} transactions behind the
            leader
      - alert: CorralElections
        expr: increase(looking_count[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has entered more than 3 leader elections in
            the last hour
      - alert: CorralCertificateEnds
        expr: corral_certificate_days_left < 14
        labels: {severity: warning}
        annotations:
          summary: >-
            A TLS certificate of {{ $labels.instance }} expires in {{ $value }}
            days
      - alert: CorralDiskFull
        expr: corral_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} is rejecting writes because its disk is full
      - alert: CorralTreeMemory
        expr: corral_tree_memory_bytes > 0.9 * corral_tree_memory_max_bytes
        labels: {severity: critical}
        annotations:
          summary: >-
            The znodes on {{ $labels.instance }} are using over 90% of their
            memory limit; at the limit, writes are rejected
      - alert: CorralLostWrites
        expr: corral_lost_writes == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has quarantined writes that the ensemble has
            lost
      - alert: CorralDiskFillsUp
        expr: predict_linear(corral_disk_free_bytes[6h], 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is predicted to be full within 24
            hours
      - alert: CorralHistoryPaused
        expr: corral_history_paused == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: >-
            {{ $labels.instance }} has paused recording its history; run "corral
            status" for the reason
      - alert: CorralDiskSlow
        expr: >-
          histogram_quantile(0.99,
          rate(corral_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The p99 fsync latency of {{ $labels.instance }} is
            {{ $value | humanizeDuration }}
      - alert: CorralWritesSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(corral_request_duration_seconds_bucket{kind="write"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The p99 write latency of {{ $labels.job }} is
            {{ $value | humanizeDuration }}
      - alert: CorralRequestsWait
        expr: outstanding_requests > 500
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value }} outstanding requests
      - alert: CorralSessionsExpire
        expr: increase(stale_sessions_expired[5m]) > 0.2 * global_sessions + 10
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} sessions expired in the last 5 minutes'
      - alert: CorralClientMemory
        expr: corral_client_memory_bytes > 0.8 * corral_client_memory_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Clients of {{ $labels.instance }} are using over 80% of the client
            memory limit; at the limit, some will be disconnected
      - alert: CorralFiles
        expr: open_file_descriptor_count > 0.8 * max_file_descriptor_count
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is using over 80% of its file descriptor
            limit
      - alert: CorralSlowSteps
        expr: increase(corral_slow_steps_total[1h]) > 0
        labels: {severity: info}
        annotations:
          summary: >-
            An operation blocked {{ $labels.instance }} for more than 20 ms; see
            the slow_step events in its log
