import ClusterConfiguration
import Foundation
import HostEnrollment
import Supervision
import Synchronization

/// The latest response of each server to the proxy's inspection. None is authenticated.
final class ServerObservations: Sendable {
  /// Bounds the responses of servers that have left.
  private static let capacity: Int = 256

  private let responses: Mutex<[HostPort: AuthorityResponse]> = Mutex([:])
  private let seen: Mutex<HistoryMark?> = Mutex(nil)
  /// At most the proxy's servers, because each sync empties it.
  private let outdated: Mutex<Set<HostPort>> = Mutex([])

  /// Admits only servers with this place from now on.
  func require(_ mark: HistoryMark?) { seen.withLock { $0 = mark } }

  /// Returns the servers that have lacked the required place since the last call.
  func takeOutdated() -> Set<HostPort> { outdated.withLock { exchange(&$0, with: []) } }

  /// Returns an inspection that admits only the servers of `host`'s cluster.
  func inspection(for host: ConfiguredHost) -> ServerInspection {
    require(host.view.history)
    return ServerInspection(path: Wire.authorityPath) { [self] server, body in
      guard let response = try? Wire.decode(AuthorityResponse.self, from: body) else {
        return .foreign
      }
      responses.withLock { responses in
        if responses.count >= Self.capacity { responses.removeAll() }
        responses[server] = response
      }
      guard host.cluster.includes(response.cluster) else { return .foreign }
      let standing = standing(history: response.history, time: response.time)
      if standing == .outdated { outdated.withLock { _ = $0.insert(server) } }
      return standing
    }
  }

  /// Classifies a server of the host's cluster by its place and its clock.
  func standing(history: HistoryMark?, time: Date) -> ServerInspection.Standing {
    if let history, let mark = seen.withLock({ $0 }), mark.position(of: history) != .current {
      return .outdated
    }
    return ServerClocks.isSkewed(offsetSeconds: time.timeIntervalSinceNow) ? .skewed : .member
  }

  /// Returns the newest cluster that succeeds `cluster`, and one of its servers.
  func successor(of cluster: ClusterIdentity) -> (server: HostPort, cluster: ClusterIdentity)? {
    responses.withLock { $0 }.shuffled().compactMap { server, response in
      response.cluster.map { (server: server, cluster: $0) }
    }.filter { $0.cluster.succeeds(cluster) }.max { $0.cluster.epoch < $1.cluster.epoch }
  }

  /// Returns the CA certificate of any server whose CA has the same key as `authority`.
  func authority(withKeyOf authority: String) -> String? {
    guard let pin = JoinToken.pin(ofAuthority: authority) else { return nil }
    return responses.withLock { $0 }.values.map(\.certificate).shuffled()
      .first { JoinToken.pin(ofAuthority: $0) == pin }
  }
}
