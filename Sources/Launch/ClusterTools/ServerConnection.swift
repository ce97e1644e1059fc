import ClusterConfiguration
import ClusterMessages
import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// Reaches one server: at its own address if possible, else through another server's `MemberRelay`.
public final class ServerConnection: Sendable {
  private struct State {
    /// Whether the latest direct request succeeded.
    var isDirect: Bool = false
    /// Whether a direct request is racing a relayed one. Bounds the requests to a filtered address.
    var isProbing: Bool = false
  }

  public let id: Int
  /// Nil if no server reports it.
  let address: HostPort?
  let direct: HTTPSClient?
  private let relay: HTTPSClient?
  /// The cluster of the host that runs the command. A restored one has the same CA, and may have
  /// taken a lost server's address and ID.
  private let clusterID: String?
  private let state: Mutex<State> = Mutex(State())

  init(
    id: Int, address: HostPort?, direct: HTTPSClient?, relay: HTTPSClient?, clusterID: String? = nil
  ) {
    self.clusterID = clusterID
    self.id = id
    self.address = address
    self.direct = direct
    self.relay = relay
  }

  /// The client for the server's own address, unless only the relay is known to work.
  package var reachableClient: HTTPSClient? {
    relay == nil || state.withLock { $0.isDirect } ? direct : nil
  }

  /// Sends a request on the path by which `status` last succeeded.
  func post(_ target: ServerRoute, _ body: JSONValue) async throws -> HTTPAnswer {
    if let client = reachableClient {
      return try await client.raw(method: "POST", path: target.path, body: body.serialized())
    }
    guard let relay else { throw MemberChangeError(description: "server \(id) has no address") }
    return try await relay.raw(
      method: "POST", path: target.relayPath(server: id), body: body.serialized())
  }

  /// Returns the first successful response of the server, or the most telling failure.
  public func status() async -> ClusterStatus.Replica {
    if let client = reachableClient { return await status(directly: client) }
    let (results, continuation) = AsyncStream.makeStream(
      of: ClusterStatus.Replica.self, bufferingPolicy: .bufferingOldest(1))
    let startsProbe = state.withLock { state in
      defer { state.isProbing = true }
      return !state.isProbing
    }
    // Unstructured, because a connection attempt cannot be cancelled and the loser is not awaited.
    let probe = Task { [self] () -> ClusterStatus.Replica? in
      guard startsProbe, let direct else { return nil }
      let result = await status(directly: direct)
      state.withLock { $0.isProbing = false }
      if result.answer != nil { continuation.yield(result) }
      return result
    }
    Task { [self] in
      var result = failure("no server reports its API address")
      if let relay {
        result = await status(relay, path: ServerRoute.status.relayPath(server: id))
      }
      if result.answer == nil, let probed = await probe.value { result = probed }
      continuation.yield(result)
    }
    for await result in results { return result }
    return failure("the request was cancelled")
  }

  private func status(directly client: HTTPSClient) async -> ClusterStatus.Replica {
    let result = await status(client, path: ServerRoute.status.path)
    state.withLock { $0.isDirect = result.answer != nil }
    return result
  }

  private func status(_ client: HTTPSClient, path: String) async -> ClusterStatus.Replica {
    do {
      let response = ServerStatus(try await client.read(path: path))
      if let clusterID, let other = response.clusterID, other != clusterID {
        var replica = failure("a server of another cluster, \(other), responds at its address")
        replica.foreignEpoch = UInt64(clamping: response.clusterEpoch ?? 0)
        return replica
      }
      if let other = response.id, other != Int64(id) {
        return failure("server \(other) responds at its address")
      }
      return .init(id: id, address: address?.description ?? "-", answer: response, failure: nil)
    } catch let status as APIStatus where status.code == 404 {
      return failure(
        "the server in the kubeconfig runs an older build that cannot reach it; use --config")
    } catch {
      return failure((error as? APIStatus)?.message ?? "\(error)")
    }
  }

  func failure(_ reason: String) -> ClusterStatus.Replica {
    .init(id: id, address: address?.description ?? "-", answer: nil, failure: reason)
  }
}
