import ClusterBackups
import ClusterConfiguration
import EtcdStore
import EventStore
import JSONDocument
import Logging
import MetricFamilies

/// Connects a server to its `BackupShipper`, and reports the shipper's status.
struct ContinuousBackup: Sendable {
  private let shipper: BackupShipper
  private let location: S3Settings.Location

  /// Returns nil if continuous backup is off.
  init?(source: ReplicaBackup, settings: ServerSettings.Backups, logger: Logger) {
    guard let location = settings.s3.location else { return nil }
    let store = source.store
    self.location = location
    shipper = BackupShipper(
      source: BackupShipper.Source(
        store: store.base, clusterID: store.clusterID,
        isLeader: {
          switch store {
          case .builtIn(let replica): await replica.status()?.role == .leader
          case .etcd(let etcd, _): etcd.isCoordinator
          }
        },
        fullBackup: {
          try await source.requireUpToDate()
          return try await source.open(base: nil, retaining: ())
        },
        keys: { try ClusterBackup(dataDirectory: store.dataDirectory, passphrase: nil).allKeys() }),
      configuration: BackupShipper.Configuration(settings, home: source.home), logger: logger)
  }

  /// Runs until the task is cancelled.
  func run() async { await shipper.run() }

  /// The `continuousBackup` object of `/taffrail/status`.
  var json: JSONValue {
    let status = shipper.status
    var json: JSONValue = ["url": .string(location.description)]
    if let stream = status.stream { json["stream"] = .string(stream.description) }
    if status.revision > 0 { json["revision"] = .int(Int64(clamping: status.revision)) }
    if let lag = status.lagSeconds { json["lagSeconds"] = .int(lag) }
    if let full = status.newestFull { json["lastFullBackup"] = .string(full.time) }
    if let error = status.error { json["error"] = .string(error) }
    return json
  }

  var metrics: [MetricFamily] {
    let status = shipper.status
    return [
      MetricFamily(
        "taffrail_backup_s3_lag_seconds", .gauge,
        "Time since the bucket last had every event; 0 unless this server leads.",
        value: status.lagSeconds ?? 0),
      MetricFamily(
        "taffrail_backup_s3_failing", .gauge,
        "1 if this server's latest attempt at continuous backup failed.",
        value: status.error == nil ? 0 : 1),
      MetricFamily(
        "taffrail_backup_s3_failures_total", .counter, "Failed attempts at continuous backup.",
        value: status.failures),
      MetricFamily(
        "taffrail_backup_s3_last_full_timestamp_seconds", .gauge,
        "Time of the bucket's newest full backup, in seconds since 1970; 0 unless this server leads.",
        value: (status.newestFull?.timeMilliseconds ?? 0) / 1_000),
    ]
  }
}
