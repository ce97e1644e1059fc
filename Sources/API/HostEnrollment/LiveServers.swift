import ClusterConfiguration
import KubernetesCore

/// Chooses the endpoints of the `kubernetes` Service from the leader's view of its followers. Pure.
public struct LiveServers: Sendable {
  /// The number of consecutive observations without a response after which a server is dropped.
  static let toleratedMisses: Int = 2

  /// Consecutive misses by Raft ID. A server that never responded has no entry.
  private var misses: [Int: Int] = [:]
  private var observations: Int = 0

  public init() {}

  /// Records which of `servers` responded, and returns the endpoints to publish.
  ///
  /// - Returns: Nil until a new leader has observed long enough, and if no server has an address
  ///   that pods can reach. An EndpointSlice has one port, so it is that of the first live server.
  public mutating func observe(responsive: Set<Int>, servers: [ClusterView.Server])
    -> (addresses: [String], port: Int)?
  {
    misses = misses.mapValues { $0 + 1 }.filter { $0.value < Self.toleratedMisses }
    for id in responsive { misses[id] = 0 }
    observations = min(observations + 1, Self.toleratedMisses)
    let live = servers.filter { misses[$0.id] != nil && IPAddress($0.address)?.isLoopback != true }
    guard observations == Self.toleratedMisses || live.count == servers.count,
      let port = live.first?.apiPort
    else { return nil }
    return (live.filter { $0.apiPort == port }.map(\.address).sorted(), port)
  }
}
