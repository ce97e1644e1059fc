import APIServer
import ClusterConfiguration
import ClusterMessages
import ConnectionSupport
import Logging
import MetricFamilies

/// The parts of a server that serve its operator: backups, drills and the relay to other members.
struct ServerOperations: Sendable {
  /// No built-in role except `cluster-admin` grants access to these routes.
  let routes: [NonResourceRoute]
  private let source: ReplicaBackup
  private let scheduled: ScheduledBackups?
  private let continuous: ContinuousBackup?
  private let allowsDrills: Bool
  private let apiAddresses: @Sendable () -> [Int: HostPort]

  /// - Parameter configuration: Nil for a standalone server, which has no other members.
  init(
    store: any ServerStore, settings: ServerSettings, home: TaffrailHome,
    configuration: ClusterConfiguration?, logger: Logger
  ) {
    let apiAddresses =
      configuration.map { Self.apiAddresses(in: $0, home: home) } ?? { @Sendable in [:] }
    let relay = MemberRelay(kubeconfig: home.kubeconfig) { id in
      await store.apiAddress(of: id, configured: apiAddresses()[id])
    }
    let drill = DrillRequest.route(
      serverID: Int(store.memberID), isEnabled: settings.drills, logger: logger)
    self.apiAddresses = apiAddresses
    source = ReplicaBackup(store: store, home: home)
    scheduled = ScheduledBackups(source: source, settings: settings.backups, logger: logger)
    continuous = ContinuousBackup(source: source, settings: settings.backups, logger: logger)
    allowsDrills = settings.drills
    routes = [BackupRoute(source: source, logger: logger).route, drill] + relay.routes
  }

  /// Runs scheduled and continuous backups until the task is cancelled.
  func run() async {
    source.removeLeftovers()
    await withDiscardingTaskGroup { group in
      group.addTask { await scheduled?.run() }
      group.addTask { await continuous?.run() }
    }
  }

  var metrics: [MetricFamily] { (scheduled?.metrics ?? []) + (continuous?.metrics ?? []) }

  /// Adds `drills`, `backups`, `continuousBackup` and each member's `apiAddress` to a
  /// `/taffrail/status` response.
  func adding(to status: ServerStatus) -> ServerStatus {
    var status = status
    status.drills = allowsDrills
    status.backups = scheduled?.status
    status.continuousBackup = continuous?.status
    let addresses = apiAddresses()
    status.members = status.members?.map { member in
      var member = member
      member.apiAddress = member.apiAddress ?? member.id.flatMap { addresses[Int($0)]?.description }
      return member
    }
    return status
  }

  /// Follows the configuration's files, which gain servers while this one runs.
  private static func apiAddresses(in configuration: ClusterConfiguration, home: TaffrailHome)
    -> @Sendable () -> [Int: HostPort]
  {
    let servers = Reloading(
      initial: configuration.servers, paths: [configuration.path, home.clusterViewFile],
      checkInterval: .milliseconds(250)
    ) { previous in (try? ClusterConfiguration.load(path: configuration.path).servers) ?? previous }
    return { Dictionary(servers.current.map { ($0.id, $0.apiAddress) }) { first, _ in first } }
  }
}
