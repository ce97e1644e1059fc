import EventStore
import LogHistory

/// The history of a replica that runs in this process.
public struct ReplicaHistory: HistoryStore {
  private let replica: Replica

  public init(_ replica: Replica) { self.replica = replica }

  public func openHistory() async throws -> any HistorySession {
    _ = try await replica.barrier()
    return ProjectionSession(
      reader: try await replica.historyReader(), directory: replica.configuration.dataDirectory)
  }
}
