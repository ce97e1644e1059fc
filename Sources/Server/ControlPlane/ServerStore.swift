import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import EtcdStore
import EventStore
import Foundation
import JSONDocument
import Keyspace
import LogHistory
import Logging
import MetricFamilies
import SecretEncryption
import StoreHistory

/// The store of one server: a replica of the built-in store, or a client of etcd.
enum ServerStore: Sendable {
  case builtIn(Replica)
  case etcd(EtcdStore, EtcdDirectory)

  /// Starts the store that `settings` select.
  ///
  /// - Parameters:
  ///   - replica: Also gives a server on etcd its data directory.
  ///   - memberID: Identifies a server on etcd.
  static func start(
    _ replica: ReplicaConfiguration, memberID: UInt64, settings: ServerSettings, home: TaffrailHome,
    logger: Logger
  ) async throws -> ServerStore {
    guard settings.etcd.isEnabled else {
      try EtcdDirectory.rejectForBuiltInStore(replica.dataDirectory)
      if settings.etcd != ServerSettings.Etcd() {
        logger.warning("the etcd settings have no effect without --etcd-servers")
      }
      return .builtIn(try await Replica.start(configuration: replica, logger: logger))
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
    return .etcd(store, directory)
  }

  /// The store without encryption.
  var base: any EventStore {
    switch self {
    case .builtIn(let replica): replica
    case .etcd(let store, _): store
    }
  }

  var clusterID: UInt64 {
    switch self {
    case .builtIn(let replica): replica.configuration.clusterID
    case .etcd(let store, _): store.clusterID
    }
  }

  var memberID: UInt64 {
    switch self {
    case .builtIn(let replica): replica.configuration.id
    case .etcd(let store, _): store.options.memberID
    }
  }

  var dataDirectory: String {
    switch self {
    case .builtIn(let replica): replica.configuration.dataDirectory
    case .etcd(_, let directory): directory.path
    }
  }

  /// Returns the API address of another server, if the store knows it.
  func apiAddress(of id: Int, configured: HostPort?) async -> HostPort? {
    switch self {
    case .builtIn(let replica):
      await replica.status()?.membership.servers.contains { $0.id == id } == true ? configured : nil
    case .etcd(let store, _):
      configured ?? store.members.first { $0.id == id }.flatMap { HostPort($0.apiAddress) }
    }
  }

  /// Publishes the address of this server's API to the other servers on etcd.
  func advertise(_ address: HostPort) async {
    if case .etcd(let store, _) = self { await store.advertise(apiAddress: address.description) }
  }

  /// Returns the storage of the history API.
  func history(secrets: EncryptingStore) -> any HistoryStore {
    switch self {
    case .builtIn(let replica): ReplicaHistory(replica)
    case .etcd(let store, _): EtcdHistoryStore(store: store, secrets: secrets)
    }
  }

  func status() async -> JSONValue {
    switch self {
    case .builtIn(let replica): await ServerStatus.json(of: replica)
    case .etcd(let store, _): ServerStatus.json(of: store)
    }
  }

  func metrics() async -> [MetricFamily] {
    switch self {
    case .builtIn(let replica): await ServerMetrics.families(of: replica)
    case .etcd(let store, _): ProcessUsage.read().families + store.metrics
    }
  }

  /// Responds to a `MemberRequest`.
  func respond(to body: [UInt8]) async -> (status: Int, body: JSONValue) {
    switch self {
    case .builtIn(let replica): await MemberRequest.answer(body, on: replica)
    case .etcd(let store, _): await MemberRequest.answer(body, on: store)
    }
  }

  func shutdown() async {
    switch self {
    case .builtIn(let replica): await replica.shutdown()
    case .etcd(let store, _): await store.shutdown()
    }
  }
}
