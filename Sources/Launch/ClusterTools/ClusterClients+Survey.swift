import ClusterConfiguration
import ClusterMessages
import KubernetesClient

extension ClusterClients {
  /// A server whose linearizable read has succeeded, and whose quorum can sync.
  public struct QuorumWitness: Sendable {
    public var address: HostPort
    /// At least the revision of every write that was acknowledged before the read.
    public var revision: UInt64
  }

  private enum SurveyEvent: Sendable {
    case response(ClusterStatus.Replica)
    /// A timer for this many milliseconds from the start has fired.
    case expiry(Int)
  }

  /// Returns the first server that proves a quorum; nil if none does.
  ///
  /// A role is no proof, because a leader learns only later that it has lost its followers.
  public func quorumWitness() async -> QuorumWitness? {
    let servers = servers
    let (results, continuation) = AsyncStream.makeStream(
      of: QuorumWitness?.self, bufferingPolicy: .bufferingOldest(servers.count))
    // Unstructured, because a connection attempt cannot be cancelled.
    let requests = servers.map { server in
      Task { _ = continuation.yield(await Self.witness(server)) }
    }
    defer { for request in requests { request.cancel() } }
    guard !servers.isEmpty else { return nil }
    for await case let witness? in results.prefix(servers.count) { return witness }
    return nil
  }

  private static func witness(_ server: ServerConnection) async -> QuorumWitness? {
    // The status also rules out another cluster's server at this address.
    guard let address = server.address,
      (try? await server.direct?.raw(method: "GET", path: "/readyz/etcd"))?.status == 200,
      let response = await server.status().answer, response.votersStallingWrites.isEmpty
    else { return nil }
    return QuorumWitness(address: address, revision: UInt64(clamping: response.revision ?? 0))
  }

  /// Asks all servers at once, and waits as long as `ClusterStatus.patience` allows.
  ///
  /// - Parameter known: Earlier responses, which only guide the wait.
  static func replicas(of servers: [ServerConnection], known: [ClusterStatus.Replica] = []) async
    -> [ClusterStatus.Replica]
  {
    guard !servers.isEmpty else { return [] }
    // Each server causes one response and at most one timer.
    let (events, continuation) = AsyncStream.makeStream(
      of: SurveyEvent.self, bufferingPolicy: .bufferingOldest(2 * servers.count + 1))
    var tasks = servers.map { server in
      Task { _ = continuation.yield(.response(await server.status())) }
    }
    defer { for task in tasks { task.cancel() } }
    let start = ContinuousClock.now
    var (replicas, waiting) = ([ClusterStatus.Replica](), Set(servers.map(\.id)))
    var (slowest, patience) = (0, 0)
    func setTimer() {
      let milliseconds = ClusterStatus(replicas: known + replicas)
        .patience(waiting: waiting, slowest: slowest)
      patience = milliseconds
      tasks.append(
        Task {
          try? await Task.sleep(until: start + .milliseconds(milliseconds))
          continuation.yield(.expiry(milliseconds))
        })
    }
    setTimer()
    for await event in events {
      guard case .response(let replica) = event else {
        if case .expiry(patience) = event { break }
        continue
      }
      replicas.append(replica)
      waiting.remove(replica.id)
      if waiting.isEmpty { break }
      if replica.answer != nil { slowest = Int((.now - start) / .milliseconds(1)) }
      setTimer()
    }
    replicas += servers.filter { waiting.contains($0.id) }.map {
      $0.failure("no response within \(patience / 1_000) seconds")
    }
    return replicas.sorted { $0.id < $1.id }
  }
}
