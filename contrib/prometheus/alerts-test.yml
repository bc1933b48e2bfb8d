# Tests of alerts.yml. To run them: promtool test rules alerts-test.yml
#
# Each test compares the complete set of firing alerts, so it also fails if an
# alert fires that should not.
rule_files: [alerts.yml]
tests:
  - name: a healthy ensemble loses one server after another
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x30 0x10}
      - {series: 'up{job="corral", instance="2"}', values: 1x20 0x20}
      - {series: 'up{job="corral", instance="3"}', values: 1x10 0x30}
      - {series: 'corral_members{job="corral", instance="1"}', values: 3x30 stale}
      - {series: 'corral_serving{job="corral", instance="1"}', values: 1x20 0x9 stale}
      - {series: 'corral_role{job="corral", instance="1", role="leader"}', values: 1x20 stale}
      - {series: 'quorum_size{job="corral", instance="1"}', values: 3x30 stale}
      - {series: 'synced_followers{job="corral", instance="1"}', values: 2x10 1x9 stale}
    promql_expr_test:
      - expr: &firing count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="CorralDown", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralFollowerMissing", severity="warning"}', value: 1}
      - expr: *firing
        eval_time: 29m
        exp_samples:
          - {labels: '{alertname="CorralDown", severity="warning"}', value: 2}
          - {labels: '{alertname="CorralNotServing", severity="critical"}', value: 1}
          - {labels: '{alertname="CorralWithoutLeader", severity="critical"}', value: 1}
      - expr: *firing
        eval_time: 39m
        exp_samples:
          - {labels: '{alertname="CorralDown", severity="warning"}', value: 3}
          - {labels: '{alertname="CorralUnavailable", severity="critical"}', value: 1}

  - name: service discovery removes all targets, and they return
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x5 stale _x9 1x5}
      - {series: 'up{job="other", instance="1"}', values: 1x25}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CorralUnavailable", severity="critical"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a standalone server needs no leader
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x10}
      - {series: 'corral_members{job="corral", instance="1"}', values: 1x10}
      - {series: 'corral_serving{job="corral", instance="1"}', values: 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []

  - name: two leaders
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_role{job="corral", instance="1", role="leader"}', values: 1x10}
      - {series: 'corral_role{job="corral", instance="2", role="leader"}', values: _x5 1x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="CorralSeveralLeaders", severity="critical"}', value: 1}

  - name: a learner lags by a few large transactions
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x20}
      - {series: 'corral_peer_lag{job="corral", instance="1", peer="2"}', values: 100x20}
      - {series: 'corral_peer_lag_seconds{job="corral", instance="1", peer="2"}', values: 1x10 60x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CorralLearnerBehind", severity="warning"}', value: 1}

  - name: replication falls behind, and elections repeat
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_peer_lag{job="corral", instance="1", peer="2"}', values: 100x10 20000x10}
      - {series: 'looking_count{job="corral", instance="1"}', values: 1x10 2+1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CorralLearnerBehind", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralElections", severity="warning"}', value: 1}

  - name: the disk fills up
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_disk_free_bytes{job="corral", instance="1"}', values: 1000000-5000x200}
      # This disk has enough space for several days, so it raises no alert.
      - {series: 'corral_disk_free_bytes{job="corral", instance="2"}', values: 1000000-100x200}
      - {series: 'corral_disk_low{job="corral", instance="1"}', values: 0x100 1x100}
      - {series: 'corral_history_paused{job="corral", instance="1"}', values: 0x100 1x100}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []
      - expr: *firing
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="CorralDiskFillsUp", severity="warning"}', value: 1}
      - expr: *firing
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="CorralDiskFillsUp", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralDiskFull", severity="critical"}', value: 1}
          - {labels: '{alertname="CorralHistoryPaused", severity="info"}', value: 1}

  - name: the tree approaches its memory limit
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x20}
      - {series: 'corral_tree_memory_bytes{job="corral", instance="1"}', values: 80+1x20}
      - {series: 'corral_tree_memory_max_bytes{job="corral", instance="1"}', values: 100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CorralTreeMemory", severity="critical"}', value: 1}

  - name: a server has quarantined lost writes
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x20}
      - {series: 'corral_lost_writes{job="corral", instance="1"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CorralLostWrites", severity="critical"}', value: 1}

  - name: voters have different data
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x20}
      - {series: 'corral_data_disputed{job="corral", instance="1"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CorralDataDisputed", severity="critical"}', value: 1}

  - name: the archive fails and then loses a segment
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x30}
      - {series: 'corral_archive_failing{job="corral", instance="1"}', values: 1x20 0x10}
      - {series: 'corral_archive_lost_segments_total{job="corral", instance="1"}', values: 0x15 1x15}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CorralArchiveFailing", severity="warning"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="CorralArchiveGap", severity="warning"}', value: 1}

  - name: a disk hangs
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x20}
      - {series: 'corral_disk_hangs{job="corral", instance="1"}', values: 0x10 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="CorralDiskHangs", severity="critical"}', value: 1}

  - name: the disk becomes slow
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_fsync_duration_seconds_bucket{job="corral", instance="1", le="0.1"}', values: 0+60x20 1200x20}
      - {series: 'corral_fsync_duration_seconds_bucket{job="corral", instance="1", le="4"}', values: 0+60x41}
      - {series: 'corral_fsync_duration_seconds_bucket{job="corral", instance="1", le="+Inf"}', values: 0+60x41}
      - {series: 'corral_request_duration_seconds_bucket{job="corral", instance="1", kind="write", le="0.1"}', values: 0+60x20 1200x20}
      - {series: 'corral_request_duration_seconds_bucket{job="corral", instance="1", kind="write", le="4"}', values: 0+60x41}
      - {series: 'corral_request_duration_seconds_bucket{job="corral", instance="1", kind="write", le="+Inf"}', values: 0+60x41}
      - {series: 'outstanding_requests{job="corral", instance="1"}', values: 5x20 900x20}
      - {series: 'corral_slow_steps_total{job="corral", instance="1"}', values: 0x20 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="CorralDiskSlow", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralWritesSlow", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralRequestsWait", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralSlowSteps", severity="info"}', value: 1}

  - name: clients approach the limits
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_client_memory_bytes{job="corral", instance="1"}', values: 50x10 90x10}
      - {series: 'corral_client_memory_max_bytes{job="corral", instance="1"}', values: 100x21}
      - {series: 'open_file_descriptor_count{job="corral", instance="1"}', values: 50x10 90x10}
      - {series: 'max_file_descriptor_count{job="corral", instance="1"}', values: 100x21}
      - {series: 'global_sessions{job="corral", instance="1"}', values: 100x21}
      - {series: 'stale_sessions_expired{job="corral", instance="1"}', values: 0+1x10 30+20x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CorralClientMemory", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralFiles", severity="warning"}', value: 1}
          - {labels: '{alertname="CorralSessionsExpire", severity="warning"}', value: 1}

  - name: a certificate is about to expire
    interval: 1m
    input_series:
      - {series: 'up{job="corral", instance="1"}', values: 1x200}
      - {series: 'corral_certificate_days_left{job="corral", instance="1"}', values: 14x5 13x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CorralCertificateEnds", severity="warning"}', value: 1}
