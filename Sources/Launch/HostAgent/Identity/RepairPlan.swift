import ClusterConfiguration
import HostEnrollment

/// Decides how a host repeats its join with the enrollment that it has. Pure.
struct RepairPlan: Sendable {
  /// A host as its files describe it.
  struct Configured: Sendable {
    var host: HostConfiguration
    var cluster: ClusterIdentity
    var view: ClusterView
  }

  enum Step: Sendable, Hashable {
    /// Joins while the host runs. `needsRestart` decides on the response.
    case join
    /// The leader checks that nothing responds at an address that changes hands.
    case stopThenJoin
    /// Changes a server's address through these servers, which need a quorum without it.
    ///
    /// A server that has lost its address is down in any case. It can start alone at the new one,
    /// where its peers find it when it connects, and then registers it.
    case move(through: [HostPort], canStartAlone: Bool)
    /// No other server can record the new address.
    case rejectOnlyServer
  }

  /// Nil if files are lost.
  var before: Configured?
  /// The configuration that the command asks for.
  var host: HostConfiguration
  /// Whether the host's secret is intact.
  var hasSecret: Bool

  /// - Parameters:
  ///   - target: The cluster that the host joins.
  ///   - servers: The server of the command, then those that the host knows.
  ///   - hasFormerAddress: Whether the machine still has the address of `before`.
  func step(joining target: AuthorityResponse, servers: [HostPort], hasFormerAddress: Bool) -> Step
  {
    guard let before else { return .join }
    let isSameCluster = before.cluster.includes(target.cluster)
    guard before.host.server != host.server else {
      return before.host.address == host.address && isSameCluster ? .join : .stopThenJoin
    }
    // Another server may have taken a lost address.
    let others = servers.filter {
      $0 != before.host.server?.apiAddress || !hasFormerAddress && $0 == servers.first
    }
    let canStartAlone =
      !hasFormerAddress && target.followsMovedHosts && isSameCluster
      && before.host.ports == host.ports
    return others.isEmpty ? .rejectOnlyServer : .move(through: others, canStartAlone: canStartAlone)
  }

  /// Returns whether the response changes anything that the host's processes have read.
  func needsRestart(after response: JoinResponse) -> Bool {
    guard let before, hasSecret else { return true }
    let position = response.view.history.flatMap { before.view.history?.position(of: $0) }
    return before.host != host || response.serverID != host.serverID
      || before.cluster.id != response.clusterID || before.view.servers != response.view.servers
      || position ?? .current != .current
  }
}
