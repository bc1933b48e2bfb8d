# Alerts for Prometheus: name this file under rule_files of prometheus.yml.
# The job of the scrape configuration is called corral here. docs/operate/server.md
# says what the metrics mean.
groups:
  - name: corral
    rules:
      - alert: CorralDown
        expr: up{job="corral"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not answer'
      # The other critical alerts need the metrics of a running server. This
      # alert also fires when service discovery has removed all targets.
      - alert: CorralUnavailable
        expr: >-
          max by (job) (up{job="corral"}) == 0 or absent(up{job="corral"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'no server of {{ $labels.job }} responds to Prometheus'
      - alert: CorralNotServing
        expr: corral_serving == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} serves no clients: /readyz says why'
      - alert: CorralWithoutLeader
        expr: >-
          max by (job) (corral_members) > 1
          unless on (job) count by (job) (corral_role{role="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'no server of {{ $labels.job }} leads: nobody can write'
      - alert: CorralSeveralLeaders
        expr: count by (job) (corral_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'several servers of {{ $labels.job }} lead'
      - alert: CorralFollowerMissing
        expr: synced_followers < quorum_size - 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} leads {{ $value }} synced followers: some are
            missing
      - alert: CorralLearnerBehind
        expr: corral_peer_lag > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            server {{ $labels.peer }} is {{ $value }} transactions behind
      - alert: CorralElections
        expr: increase(looking_count[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} loses its leader again and again'
      - alert: CorralCertificateEnds
        expr: corral_certificate_days_left < 14
        labels: {severity: warning}
        annotations:
          summary: >-
            a certificate of {{ $labels.instance }} ends in {{ $value }} days
      - alert: CorralDiskFull
        expr: corral_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk is full'
      - alert: CorralDiskFillsUp
        expr: predict_linear(corral_disk_free_bytes[6h], 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'the disk of {{ $labels.instance }} is full within a day'
      - alert: CorralHistoryPaused
        expr: corral_history_paused == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: >-
            {{ $labels.instance }} keeps no history of changes: corral status
            says why
      - alert: CorralDiskSlow
        expr: >-
          histogram_quantile(0.99,
          rate(corral_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            each hundredth sync of {{ $labels.instance }} takes
            {{ $value | humanizeDuration }} or more
      - alert: CorralWritesSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(corral_request_duration_seconds_bucket{kind="write"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            each hundredth write to {{ $labels.job }} takes
            {{ $value | humanizeDuration }} or more
      - alert: CorralRequestsWait
        expr: outstanding_requests > 500
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} requests wait at {{ $labels.instance }}'
      - alert: CorralSessionsExpire
        expr: increase(stale_sessions_expired[5m]) > 0.2 * global_sessions + 10
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} sessions expired within five minutes'
      - alert: CorralClientMemory
        expr: corral_client_memory_bytes > 0.8 * corral_client_memory_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            clients of {{ $labels.instance }} soon hold all the memory that they
            may: some will be disconnected
      - alert: CorralFiles
        expr: open_file_descriptor_count > 0.8 * max_file_descriptor_count
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} soon has no descriptors for clients'
      - alert: CorralSlowSteps
        expr: increase(corral_slow_steps_total[1h]) > 0
        labels: {severity: info}
        annotations:
          summary: >-
            {{ $labels.instance }} worked on one thing for over 20 ms: its log
            says on what (slow_step)
