import ClusterBackups
import ClusterConfiguration
import EtcdStore
import EventStore
import Foundation
import Logging

/// Starts the store that `settings` select.
///
/// - Parameters:
///   - replica: Also gives a server on etcd its data directory.
///   - memberID: Identifies a server on etcd.
func startStore(
  _ replica: ReplicaConfiguration, memberID: UInt64, settings: ServerSettings, home: TaffrailHome,
  logger: Logger
) async throws -> any ServerStore {
  guard settings.etcd.isEnabled else {
    try EtcdDirectory.rejectForBuiltInStore(replica.dataDirectory)
    if settings.etcd != ServerSettings.Etcd() {
      logger.warning("the etcd settings have no effect without --etcd-servers")
    }
    return ReplicaServerStore(
      replica: try await Replica.start(configuration: replica, logger: logger))
  }
  let etcd = settings.etcd.resolved(in: home)
  let configuration = try EtcdConfiguration(etcd)
  let directory = try EtcdDirectory(locking: replica.dataDirectory)
  if settings.quota != ServerSettings().quota || settings.leaseReads {
    logger.warning("quota and leaseReads have no effect on etcd; see its --quota-backend-bytes")
  }
  var options = EtcdStore.Options(memberID: memberID, retention: settings.etcdRetention)
  options.directory = directory.path
  options.onFatal = { reason in
    logger.critical("stopping: \(reason)")
    exit(2)
  }
  let store = try await EtcdStore.start(configuration, options: options, logger: logger)
  if let record = try? EtcdDirectory.record(in: directory.path),
    record.clusterID != store.clusterID
  {
    logger.warning(
      """
      \(configuration.prefix) holds another cluster than the one this server last served; if that \
      is unexpected, check --etcd-servers and --etcd-prefix
      """)
  }
  do {
    try EtcdDirectory.Record(etcd: etcd, clusterID: store.clusterID).write(in: directory.path)
  } catch {
    await store.shutdown()
    throw error
  }
  return EtcdServerStore(store: store, directory: directory)
}
