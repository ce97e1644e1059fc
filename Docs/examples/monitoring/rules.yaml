# Prometheus alert rules for Taffrail; see Docs/operate/monitoring.md.
groups:
  - name: taffrail-health
    rules:
      - alert: TaffrailComponentFailed
        expr: taffrail_component_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A part of a server, a host or a node keeps failing.
          description: >-
            {{ $labels.component }} fails on {{ or $labels.node $labels.instance }}.
            "taffrail status" shows the cause and the remedy.

  - name: taffrail-raft
    rules:
      - alert: TaffrailNoLeader
        expr: taffrail_raft_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A server has no Raft leader and rejects writes.
          description: Run "taffrail status" on {{ $labels.instance }}, and restore a quorum.
      - alert: TaffrailPeerDisconnected
        expr: taffrail_peer_connected == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server cannot reach a peer.
          description: Start server {{ $labels.peer }}, or check its network path from {{ $labels.instance }}.
      - alert: TaffrailFollowerLagging
        expr: taffrail_peer_lag_entries > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A follower is more than 1,000 entries behind the leader.
          description: Check the disk and network of server {{ $labels.peer }}.
      - alert: TaffrailApplyLagging
        expr: taffrail_raft_commit_index - taffrail_raft_applied_index > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server has more than 1,000 committed entries left to apply.
          description: Check the CPU and disk of {{ $labels.instance }}.
      - alert: TaffrailServerSlow
        # The leader reports for all servers, and may change.
        expr: max without (instance) (taffrail_server_slow_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server has a slow disk or a slow link.
          description: >-
            Server {{ $labels.server }} has a
            {{ if eq $labels.component "SlowDisk" }}sync time{{ else }}round trip{{ end }} of
            {{ $value | humanizeDuration }}. "taffrail status" shows the remedy.
      - alert: TaffrailSnapshotSlow
        expr: taffrail_snapshot_progress_bytes{direction="out"} / (taffrail_snapshot_size_bytes > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A server has been receiving a snapshot for ten minutes.
          description: Server {{ $labels.peer }} has {{ $value | humanizePercentage }} of it. Check its disk and network.

  - name: taffrail-disk
    rules:
      - alert: TaffrailDiskFull
        expr: taffrail_store_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A server rejects writes for lack of disk space.
          description: Free space in the data directory of {{ $labels.instance }}, or delete objects.
      - alert: TaffrailDiskSpaceLow
        expr: |
          taffrail_store_disk_available_bytes < 0.1 * taffrail_store_disk_size_bytes
          and taffrail_store_disk_available_bytes < 4 * 2^30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server's disk has less than 10% and less than 4 GiB free.
          description: Free space in the data directory of {{ $labels.instance }}.
      - alert: TaffrailStoreNearLimit
        expr: |
          taffrail_store_bytes / (taffrail_store_quota_bytes > 0) > 0.8
          or taffrail_store_objects / (taffrail_store_quota_objects > 0) > 0.8
          or taffrail_store_memory_bytes / (taffrail_store_quota_memory_bytes > 0) > 0.8
          or taffrail_store_database_bytes / taffrail_store_database_limit_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The store uses more than 80% of a quota or of its share of the disk.
          description: Delete objects, or raise the quota or disk size of {{ $labels.instance }}.
      - alert: TaffrailLogCorrupt
        expr: taffrail_log_damaged_segments > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server's log has a corrupt segment.
          description: Check the disk and the server log of {{ $labels.instance }}.
      - alert: TaffrailEtcdAlarm
        expr: taffrail_etcd_errors > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: etcd reports an alarm or error.
          description: Run "taffrail status" on {{ $labels.instance }} to see it.

  - name: taffrail-backup
    rules:
      - alert: TaffrailBackupStale
        # The timestamp is 0 until the first backup, which is due a minute after startup.
        expr: |
          time() - taffrail_backup_last_success_timestamp_seconds > 2 * taffrail_backup_interval_seconds
          and (taffrail_backup_last_success_timestamp_seconds > 0 or time() - process_start_time_seconds > 300)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A server has no scheduled backup from the last two intervals.
          description: Run "taffrail status" on {{ $labels.instance }} to see the error.
      - alert: TaffrailContinuousBackupLagging
        expr: taffrail_backup_s3_lag_seconds > 10 or taffrail_backup_s3_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The continuous backup to S3 is behind or failing.
          description: Run "taffrail status" on {{ $labels.instance }} to see the error.
      - alert: TaffrailContinuousBackupGap
        expr: increase(taffrail_backup_s3_gaps_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Objects were missing from the continuous backup, so some moments cannot be restored.
          description: Check the bucket's lifecycle rules, and the log of {{ $labels.instance }}.

  # A certificate is renewed at half of its lifetime, so these fire only if renewal has failed.
  - name: taffrail-certificates
    rules:
      - alert: TaffrailCertificateExpiring
        expr: |
          taffrail_certificate_expiration_timestamp_seconds - time()
            < ignoring (name, type) group_left () clamp_max(taffrail_certificate_lifetime_seconds / 4, 30 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A certificate is overdue for renewal.
          description: Run "taffrail status" on {{ $labels.instance }} to see why {{ $labels.name }} is not renewed.
      - alert: TaffrailCertificateExpiryImminent
        expr: |
          taffrail_certificate_expiration_timestamp_seconds - time()
            < ignoring (name, type) group_left () clamp_max(taffrail_certificate_lifetime_seconds / 10, 7 * 86400)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A certificate is about to expire.
          description: Run "taffrail status" on {{ $labels.instance }} to see why {{ $labels.name }} is not renewed.
