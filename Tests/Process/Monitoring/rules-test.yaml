# Cases for "promtool test rules". The instances named "bad" must alert, and those named "good" must not.
rule_files: [../../../Docs/examples/monitoring/rules.yaml]
evaluation_interval: 1m
tests:
  - name: TaffrailNoLeader
    interval: 1m
    input_series:
      - {series: 'taffrail_raft_leader{instance="bad"}', values: '0x5'}
      - {series: 'taffrail_raft_leader{instance="good"}', values: '1 1 0 2 2'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailNoLeader", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TaffrailNoLeader", severity="critical", instance="bad"}', value: 1}
  - name: TaffrailPeerDisconnected
    interval: 1m
    input_series:
      - {series: 'taffrail_peer_connected{instance="bad", peer="2"}', values: '0x9'}
      - {series: 'taffrail_peer_connected{instance="good", peer="2"}', values: '1 0 0 1x6'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailPeerDisconnected", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailPeerDisconnected", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailFollowerLagging
    interval: 1m
    input_series:
      - {series: 'taffrail_peer_lag_entries{instance="bad", peer="2"}', values: '1001x9'}
      - {series: 'taffrail_peer_lag_entries{instance="good", peer="2"}', values: '1000x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailFollowerLagging", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailFollowerLagging", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailApplyLagging
    interval: 1m
    input_series:
      - {series: 'taffrail_raft_commit_index{instance="bad"}', values: '2000+100x9'}
      - {series: 'taffrail_raft_applied_index{instance="bad"}', values: '900x9'}
      - {series: 'taffrail_raft_commit_index{instance="good"}', values: '2000+100x9'}
      - {series: 'taffrail_raft_applied_index{instance="good"}', values: '1990+100x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailApplyLagging", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailApplyLagging", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailDiskFull
    interval: 1m
    input_series:
      - {series: 'taffrail_store_disk_full{instance="bad"}', values: '1x5'}
      - {series: 'taffrail_store_disk_full{instance="good"}', values: '0x5'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailDiskFull", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TaffrailDiskFull", severity="critical", instance="bad"}', value: 1}
  - name: TaffrailDiskSpaceLow
    interval: 1m
    input_series:
      - {series: 'taffrail_store_disk_available_bytes{instance="bad"}', values: '1e9+0x9'}
      - {series: 'taffrail_store_disk_size_bytes{instance="bad"}', values: '2e10+0x9'}
      - {series: 'taffrail_store_disk_available_bytes{instance="good"}', values: '5e10+0x9'}
      - {series: 'taffrail_store_disk_size_bytes{instance="good"}', values: '1e12+0x9'}
      - {series: 'taffrail_store_disk_available_bytes{instance="good-small"}', values: '1e9+0x9'}
      - {series: 'taffrail_store_disk_size_bytes{instance="good-small"}', values: '2e9+0x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailDiskSpaceLow", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailDiskSpaceLow", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailStoreNearLimit
    interval: 1m
    input_series:
      - {series: 'taffrail_store_bytes{instance="bad"}', values: '81x12'}
      - {series: 'taffrail_store_quota_bytes{instance="bad"}', values: '100x12'}
      - {series: 'taffrail_store_objects{instance="bad-objects"}', values: '81x12'}
      - {series: 'taffrail_store_quota_objects{instance="bad-objects"}', values: '100x12'}
      - {series: 'taffrail_store_database_bytes{instance="bad-database"}', values: '81x12'}
      - {series: 'taffrail_store_database_limit_bytes{instance="bad-database"}', values: '100x12'}
      - {series: 'taffrail_store_bytes{instance="good"}', values: '81x12'}
      - {series: 'taffrail_store_quota_bytes{instance="good"}', values: '0x12'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailStoreNearLimit", alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="TaffrailStoreNearLimit", severity="warning", instance="bad"}', value: 1}
          - {labels: '{alertname="TaffrailStoreNearLimit", severity="warning", instance="bad-objects"}', value: 1}
          - {labels: '{alertname="TaffrailStoreNearLimit", severity="warning", instance="bad-database"}', value: 1}
  - name: TaffrailComponentFailed
    interval: 1m
    input_series:
      - {series: 'taffrail_component_failed{instance="bad", component="OIDC"}', values: '1x9'}
      - {series: 'taffrail_component_failed{instance="good", component="OIDC"}', values: '0x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailComponentFailed", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailComponentFailed", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailServerSlow
    interval: 1m
    # The leader changes from a to b, and server 1 is slow only briefly.
    input_series:
      - {series: 'taffrail_server_slow_seconds{instance="a", component="SlowDisk", server="3"}', values: '1.3x2 0x6'}
      - {series: 'taffrail_server_slow_seconds{instance="b", component="SlowDisk", server="3"}', values: '0x2 1.3x6'}
      - {series: 'taffrail_server_slow_seconds{instance="a", component="SlowLink", server="1"}', values: '0.4x2 0x6'}
      - {series: 'taffrail_server_slow_seconds{instance="b", component="SlowLink", server="4"}', values: '0.36x9'}
    alert_rule_test:
      - eval_time: 6m
        alertname: TaffrailServerSlow
        exp_alerts:
          - exp_labels: {severity: warning, component: SlowDisk, server: "3"}
            exp_annotations:
              summary: A server has a slow disk or a slow link.
              description: Server 3 has a sync time of 1.3s. "taffrail status" shows the remedy.
          - exp_labels: {severity: warning, component: SlowLink, server: "4"}
            exp_annotations:
              summary: A server has a slow disk or a slow link.
              description: Server 4 has a round trip of 360ms. "taffrail status" shows the remedy.
  - name: TaffrailSnapshotSlow
    interval: 1m
    input_series:
      - {series: 'taffrail_snapshot_progress_bytes{instance="bad", direction="out", peer="3"}', values: '0+10x12'}
      - {series: 'taffrail_snapshot_size_bytes{instance="bad", direction="out", peer="3"}', values: '200x12'}
      - {series: 'taffrail_snapshot_progress_bytes{instance="good", direction="out", peer="2"}', values: '0 100 stale'}
      - {series: 'taffrail_snapshot_size_bytes{instance="good", direction="out", peer="2"}', values: '200 200 stale'}
    alert_rule_test:
      - eval_time: 11m
        alertname: TaffrailSnapshotSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: bad, direction: out, peer: "3"}
            exp_annotations:
              summary: A server has been receiving a snapshot for ten minutes.
              description: Server 3 has 55% of it. Check its disk and network.
  - name: TaffrailLogCorrupt
    interval: 1m
    input_series:
      - {series: 'taffrail_log_damaged_segments{instance="bad"}', values: '1x9'}
      - {series: 'taffrail_log_damaged_segments{instance="good"}', values: '0x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailLogCorrupt", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailLogCorrupt", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailEtcdAlarm
    interval: 1m
    input_series:
      - {series: 'taffrail_etcd_errors{instance="bad"}', values: '1x5'}
      - {series: 'taffrail_etcd_errors{instance="good"}', values: '0x5'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailEtcdAlarm", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TaffrailEtcdAlarm", severity="critical", instance="bad"}', value: 1}
  - name: TaffrailBackupStale
    interval: 1m
    input_series:
      - {series: 'taffrail_backup_last_success_timestamp_seconds{instance="bad"}', values: '60x40'}
      - {series: 'taffrail_backup_interval_seconds{instance="bad"}', values: '600x40'}
      - {series: 'taffrail_backup_last_success_timestamp_seconds{instance="bad-never"}', values: '0x40'}
      - {series: 'taffrail_backup_interval_seconds{instance="bad-never"}', values: '600x40'}
      - {series: 'process_start_time_seconds{instance="bad-never"}', values: '0x40'}
      - {series: 'taffrail_backup_last_success_timestamp_seconds{instance="good"}', values: '1+60x40'}
      - {series: 'taffrail_backup_interval_seconds{instance="good"}', values: '600x40'}
      - {series: 'taffrail_backup_last_success_timestamp_seconds{instance="good-new"}', values: '0x40'}
      - {series: 'taffrail_backup_interval_seconds{instance="good-new"}', values: '600x40'}
      - {series: 'process_start_time_seconds{instance="good-new"}', values: '2200x40'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailBackupStale", alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="TaffrailBackupStale", severity="warning", instance="bad"}', value: 1}
          - {labels: '{alertname="TaffrailBackupStale", severity="warning", instance="bad-never"}', value: 1}
  - name: TaffrailContinuousBackupLagging
    interval: 1m
    input_series:
      - {series: 'taffrail_backup_s3_lag_seconds{instance="bad"}', values: '0+60x9'}
      - {series: 'taffrail_backup_s3_failing{instance="bad-failing"}', values: '1x9'}
      - {series: 'taffrail_backup_s3_lag_seconds{instance="good"}', values: '1x9'}
      - {series: 'taffrail_backup_s3_failing{instance="good"}', values: '0x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailContinuousBackupLagging", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="TaffrailContinuousBackupLagging", severity="warning", instance="bad"}', value: 1}
          - {labels: '{alertname="TaffrailContinuousBackupLagging", severity="warning", instance="bad-failing"}', value: 1}
  - name: TaffrailContinuousBackupGap
    interval: 1m
    input_series:
      - {series: 'taffrail_backup_s3_gaps_total{instance="bad"}', values: '0 0 1x7'}
      - {series: 'taffrail_backup_s3_gaps_total{instance="good"}', values: '1x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailContinuousBackupGap", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="TaffrailContinuousBackupGap", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="bad", name="admin", type="leaf"}', values: '2505600x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="bad"}', values: '31536000x9'}
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="good", name="admin", type="leaf"}', values: '2678400x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="good"}', values: '31536000x9'}
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="good-short-lived", name="admin", type="leaf"}', values: '21600x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="good-short-lived"}', values: '43200x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailCertificateExpiring", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailCertificateExpiring", severity="warning", instance="bad"}', value: 1}
  - name: TaffrailCertificateExpiryImminent
    interval: 1m
    input_series:
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="bad", name="admin", type="leaf"}', values: '518400x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="bad"}', values: '31536000x9'}
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="good", name="admin", type="leaf"}', values: '691200x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="good"}', values: '31536000x9'}
      - {series: 'taffrail_certificate_expiration_timestamp_seconds{instance="good-short-lived", name="admin", type="leaf"}', values: '21600x9'}
      - {series: 'taffrail_certificate_lifetime_seconds{instance="good-short-lived"}', values: '43200x9'}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertname="TaffrailCertificateExpiryImminent", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TaffrailCertificateExpiryImminent", severity="critical", instance="bad"}', value: 1}
