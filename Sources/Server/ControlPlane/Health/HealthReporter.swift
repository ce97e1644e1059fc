import APIServer
import ClusterConfiguration
import ClusterMessages
import ComponentHealth
import KubernetesCore
import Logging
import MetricFamilies
import SecretEncryption
import Synchronization

/// Collects a server's health values, and shows them in its status, a metric and the log.
final class HealthReporter: Sendable {
  private static let interval: Duration = .seconds(2)
  /// The Nodes are scanned once in this many intervals.
  private static let nodeScanPeriod: Int = 3

  private let health: ServerHealth
  private let store: any ServerStore
  private let encryption: KeyCoordinator
  /// Nil unless the server runs on a host without a node.
  private let hostHealthFile: String?
  private let logger: Logger
  private let fields: @Sendable () async -> ServerStatus
  private let slowness: SlownessMonitor = SlownessMonitor()
  /// Empty unless this server leads.
  private let nodeFailures: Mutex<[HealthValue]> = Mutex([])

  /// - Parameter fields: Returns the server's status without its health.
  init(
    _ health: ServerHealth, store: any ServerStore, encryption: KeyCoordinator, spec: ServerSpec,
    logger: Logger, fields: @escaping @Sendable () async -> ServerStatus
  ) {
    self.health = health
    self.store = store
    self.encryption = encryption
    hostHealthFile = spec.enrollment?.host.runsNode == false ? spec.home.hostHealthFile : nil
    self.logger = logger
    self.fields = fields
  }

  /// Returns the body of `/taffrail/status`.
  func status() async -> ServerStatus {
    var status = await fields()
    for component in ServerComponent.allCases {
      health.replace(
        status.failures(of: component), of: component, prefix: "status/", timing: .immediate)
    }
    slowness.observe(status)
    status.health = health.values() + slowness.health.values() + nodeFailures.withLock { $0 }
    return status
  }

  func metrics() async -> [MetricFamily] {
    var family = MetricFamily(
      "taffrail_component_failed", .gauge,
      "1 while a component of this server, or on the leader that of a node, has a lasting failure.")
    let failures = health.lastingFailures
    for component in ServerComponent.allCases {
      family.add(failures[component] == nil ? 0 : 1, ["component": component.rawValue])
    }
    for value in nodeFailures.withLock({ $0 }) {
      family.add(1, ["component": value.component, "node": value.node ?? ""])
    }
    // On etcd, the status costs a request and has no sync times.
    guard store is ReplicaServerStore else { return [family] }
    return [family] + slowness.metrics(await store.status())
  }

  /// Keeps the values current and records them, until the task is cancelled.
  func run(api: APIServer) async {
    let user = UserInfo(name: "system:taffrail:health", groups: ["system:masters"])
    var recorder = HealthRecorder(
      client: InProcessClient(api: api, user: user, agent: "taffrail-health", logger: logger),
      store: store)
    var nodes = NodeFailures()
    var tick = 0
    while await Tick.next(Self.interval) {
      api.refreshHealth()
      let status = await status()
      let isLeader = await store.isLeader()
      await refresh(status)
      tick = (tick + 1) % Self.nodeScanPeriod
      if tick == 0 || !isLeader {
        let found = isLeader ? nodes.scan(store.base.current()) : []
        nodeFailures.withLock { $0 = found }
      }
      guard api.isReady else { continue }
      let age = FailureTiming.retried.grace
      await recorder.record(health.values(olderThan: age) + slowness.health.values(olderThan: age))
    }
  }

  private func refresh(_ status: ServerStatus) async {
    health.replace(store.maintenanceFailures, of: .storage, prefix: "maintenance/")
    let keys = await encryption.failure.map {
      ComponentFailure(
        cause: "Secret key management fails: \($0)", remedy: "see `taffrail secrets status`")
    }
    health.set(keys, of: .secretKeys)
    let host = hostHealthFile.flatMap { [HealthValue](file: $0).combined }
    health.set(host, of: .hostService, timing: .immediate)
    var silent: [String: ComponentFailure] = [:]
    if let members = await store.hostMembers(registered: []), members.isLeader {
      let receiving = (status.peers ?? []).filter { $0.snapshot != nil }.map(\.id)
      for id in members.staying.subtracting(members.responsive)
      where !receiving.contains(Int64(id)) {
        silent["\(id)"] = ComponentFailure(
          cause: "\(status.label(ofServer: Int64(id))) does not replicate the log",
          remedy: "start it, or check its log, disk and network. If it is gone for good, run "
            + "`taffrail cluster remove \(id)`")
      }
    }
    health.replace(silent, of: .servers, prefix: "replication/")
  }
}
