# Prometheus alerting rules for Corral. Add this file to rule_files in
# prometheus.yml. The rules assume that the scrape job is named "corral". The
# metrics are described in docs/reference/metrics.md. Each alert begins with an
# "Advice:" comment in Markdown, which scripts/server_docs.py copies to
# docs/reference/messages.md.
groups:
  - name: corral
    rules:
      - alert: CorralDown
        # Advice: Prometheus cannot reach a server. Start the server.
        expr: up{job="corral"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
      # The other critical alerts need the metrics of a running server. This
      # alert also fires when service discovery has removed all targets.
      - alert: CorralUnavailable
        # Advice: No server responds. Start the servers, or check the network
        # and service discovery.
        expr: >-
          max by (job) (up{job="corral"}) == 0 or absent(up{job="corral"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape any server of {{ $labels.job }}'
      - alert: CorralNotServing
        # Advice: A server is running but is not serving clients. See
        # [Wait reasons](#wait-reasons).
        expr: corral_serving == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} is not serving clients; see /readyz for the
            reason
      - alert: CorralWithoutLeader
        # Advice: The ensemble has no leader.
        # [Restore the quorum](../operate/ensembles.md#loss-of-quorum).
        expr: >-
          max by (job) (corral_members) > 1
          unless on (job) count by (job) (corral_role{role="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            Ensemble {{ $labels.job }} has no leader and cannot accept writes
      - alert: CorralSeveralLeaders
        # Advice: Several servers of one Prometheus job are leaders, so they
        # belong to different ensembles. Compare the members that `corral
        # config` lists on each leader. If the ensembles are meant to be
        # separate, give each its own job. Otherwise, keep clients on one
        # ensemble, because the data will diverge.
        expr: count by (job) (corral_role{role="leader"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            More than one server of {{ $labels.job }} reports that it is the
            leader
      - alert: CorralFollowerMissing
        # Advice: A follower is down or not synchronized. Find it with
        # `corral status`, and start or
        # [replace](../operate/membership.md#replacing-a-server) it.
        expr: synced_followers < quorum_size - 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Some followers of leader {{ $labels.instance }} are down or not in
            sync (synced followers: {{ $value }})
      - alert: CorralLearnerBehind
        # Advice: A follower or observer is lagging. Check its disk and network.
        expr: corral_peer_lag > 10000 or (corral_peer_lag and corral_peer_lag_seconds > 10)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Server {{ $labels.peer }} is {{ $value }} transactions behind the
            leader
      - alert: CorralElections
        # Advice: A server has taken part in more than three elections within an
        # hour. See [Frequent leader
        # elections](../operate/troubleshooting.md#frequent-leader-elections).
        expr: increase(looking_count[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has entered more than 3 leader elections in
            the last hour
      - alert: CorralCertificateEnds
        # Advice: A certificate expires within 14 days.
        # [Renew it](../operate/tls.md#renewing-a-certificate).
        expr: corral_certificate_days_left < 14
        labels: {severity: warning}
        annotations:
          summary: >-
            A TLS certificate of {{ $labels.instance }} expires in {{ $value }}
            days
      - alert: CorralDiskHangs
        # Advice: A server's [disk is not
        # responding](../operate/server.md#slow-disk). Repair the disk, and stop
        # no other voter until then.
        expr: corral_disk_hangs == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is not responding and stores no
            new writes
      - alert: CorralDiskFull
        # Advice: A server is
        # [low on disk space](../operate/server.md#full-disk), so writes may be
        # rejected.
        expr: corral_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} is rejecting writes because its disk is full
      - alert: CorralTreeMemory
        # Advice: The znodes use over 90% of `treeMemoryMax`. See
        # [Full memory](../operate/server.md#full-memory).
        expr: corral_tree_memory_bytes > 0.9 * corral_tree_memory_max_bytes
        labels: {severity: critical}
        annotations:
          summary: >-
            The znodes on {{ $labels.instance }} are using over 90% of their
            memory limit; at the limit, writes are rejected
      - alert: CorralLostWrites
        # Advice: The ensemble has
        # [lost writes](../operate/recovery.md#recover-lost-writes).
        expr: corral_lost_writes == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has quarantined writes that the ensemble has
            lost
      - alert: CorralDataDisputed
        # Advice: Voters have
        # [different data](../operate/recovery.md#repair-servers-that-have-different-data).
        # Start any missing voter, and run `corral status` to see which servers
        # differ.
        expr: max by (job) (corral_data_disputed) == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            The voters of {{ $labels.job }} have different data (corral status
            names them, and corrald --quarantine resynchronizes a server)
      - alert: CorralArchiveFailing
        # Advice: A server cannot write to `archiveDir`. Run `corral status` for
        # the reason.
        expr: corral_archive_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot archive its transaction log'
      - alert: CorralArchiveGap
        # Advice: A log segment was not archived completely. Repair the archive,
        # and take a new backup.
        expr: increase(corral_archive_lost_segments_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The archive of {{ $labels.instance }} has a gap'
      - alert: CorralDiskFillsUp
        # Advice: A disk is predicted to be full within 24 hours. See
        # [Full disk](../operate/server.md#full-disk).
        expr: predict_linear(corral_disk_free_bytes[6h], 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} is predicted to be full within 24
            hours
      - alert: CorralHistoryPaused
        # Advice: A server has paused its history. Read the reason in
        # `corral status`, and free some disk space or increase `historyBytes`.
        expr: corral_history_paused == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: >-
            {{ $labels.instance }} has paused recording its history; run "corral
            status" for the reason
      - alert: CorralDiskSlow
        # Advice: Disk syncs are slow. See
        # [Writes are slow](../operate/troubleshooting.md#writes-are-slow).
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
        # Advice: Client
        # [writes are slow](../operate/troubleshooting.md#writes-are-slow).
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
        # Advice: Many requests are waiting. See
        # [Slow responses](../operate/troubleshooting.md#slow-responses).
        expr: outstanding_requests > 500
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value }} outstanding requests
      - alert: CorralSessionsExpire
        # Advice: Many sessions have expired. Check the clients for network
        # problems and process pauses.
        expr: increase(stale_sessions_expired[5m]) > 0.2 * global_sessions + 10
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} sessions expired in the last 5 minutes'
      - alert: CorralClientMemory
        # Advice: Clients use over 80% of [`clientMemoryMax`](limits.md#memory).
        # At the limit, the server disconnects clients.
        expr: corral_client_memory_bytes > 0.8 * corral_client_memory_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Clients of {{ $labels.instance }} are using over 80% of the client
            memory limit; at the limit, some will be disconnected
      - alert: CorralFiles
        # Advice: A server uses over 80% of its file descriptors.
        # [Raise the limit](../operate/server.md#file-descriptors).
        expr: open_file_descriptor_count > 0.8 * max_file_descriptor_count
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is using over 80% of its file descriptor
            limit
      - alert: CorralSlowSteps
        # Advice: The server has logged `slow_step`. Report a bug.
        expr: increase(corral_slow_steps_total[1h]) > 0
        labels: {severity: info}
        annotations:
          summary: >-
            An operation blocked {{ $labels.instance }} for more than 20 ms; see
            the slow_step events in its log
