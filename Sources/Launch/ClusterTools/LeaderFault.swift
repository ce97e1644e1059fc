import ClusterConfiguration
import ClusterMessages
import Foundation
import JSONDocument
import KubernetesClient

/// Kills or pauses the leader in a drill.
enum LeaderFault: Sendable {
  /// A server of a `cluster.conf` on this machine, which gets a signal.
  case process(ProcessIdentity)
  /// Any other server, which gets a `DrillRequest`.
  case route(ServerConnection)

  /// - Throws: If the leader is not a local process and has drills disabled.
  init(leader: ClusterStatus.Replica, clients: ClusterClients) throws {
    if clients.source == .file, let home = clients.local?.home,
      let process = leader.localProcess(home: home)
    {
      self = .process(process)
    } else if leader.answer?.drills == true,
      let server = clients.servers.first(where: { $0.id == leader.id })
    {
      self = .route(server)
    } else {
      let place = clients.source == .file ? "is not a process of this host" : "was left running"
      let reason =
        leader.answer?.drills == nil
        ? "its build has no drill route; upgrade it" : DrillRequest.disabledMessage
      throw FailoverDrill.Failure(
        description: "the leader, replica \(leader.id) at \(leader.address), \(place): \(reason)")
    }
  }

  /// Returns once the fault has occurred.
  ///
  /// - Returns: The earliest time at which it can have occurred, so that the failover time is never
  ///   understated. For a remote leader, the error is at most one round trip.
  func inject(_ fault: FailoverDrill.Fault, pauseMilliseconds: Int) async throws
    -> ContinuousClock.Instant
  {
    let start = ContinuousClock.now
    switch self {
    case .process(let process):
      guard process.signal(fault.signal) else {
        let reason =
          process.isRunning ? "run this command as its owner or as root" : "it has exited"
        throw FailoverDrill.Failure(
          description: "process \(process.pid) cannot be \(fault.done): \(reason)")
      }
      return start
    case .route(let server):
      let request = DrillRequest(
        server: server.id, fault: fault == .kill ? .kill : .pause,
        pauseMilliseconds: pauseMilliseconds)
      let response = try await server.post(.drill, request.json)
      guard response.status == 202 else {
        let message = (try? JSONValue(parsing: response.body))?["message"]?.stringValue
        throw FailoverDrill.Failure(
          description:
            "replica \(server.id) rejected the drill: \(message ?? "status \(response.status)")")
      }
      let delay = Duration.milliseconds(DrillRequest.delayMilliseconds)
      try await Task.sleep(for: delay)
      return start + delay
    }
  }

  /// Resumes a paused local process. A remote one resumes by itself.
  func resume() {
    if case .process(let process) = self { process.signal(SIGCONT) }
  }
}
