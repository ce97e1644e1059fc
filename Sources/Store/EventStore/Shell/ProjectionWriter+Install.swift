import Foundation
import Keyspace
import NIOConcurrencyHelpers
import Raft

/// Putting another replica's state in place of this one's.
extension ProjectionWriter {
  struct InstallProblem: Error, CustomStringConvertible {
    var description: String
    /// The replica is left without a projection.
    var isFatal: Bool
  }

  struct InstalledState: Sendable {
    var keyspace: KeyspaceState
    /// As of the state; `nil`: it tells of none.
    var membership: Membership?
  }

  /// Puts a peer's database in place of this one and loads the state in it; waits for that.
  func install(
    path: String, index: LogIndex, term: Term
  ) -> Result<InstalledState, InstallProblem> {
    let done = DispatchSemaphore(value: 0)
    let result = NIOLockedValueBox(
      Result<InstalledState, InstallProblem>.failure(
        InstallProblem(description: "the projection's thread has stopped", isFatal: false)))
    let isPosted = postNow(
      .run { writer in
        let installed = writer.installNow(path: path, index: index, term: term)
        result.withLockedValue { $0 = installed }
        done.signal()
      })
    if isPosted { done.wait() }
    return result.withLockedValue { $0 }
  }

  private func installNow(
    path: String, index: LogIndex, term: Term
  ) -> Result<InstalledState, InstallProblem> {
    // No reference may stay: one that is closed later would remove the new file's write-ahead log.
    guard let target = projection?.path else {
      return .failure(InstallProblem(description: "the projection is closed", isFatal: false))
    }
    do {
      let received = try Projection.meta(of: path)
      guard received.appliedIndex == index, received.appliedTerm == term else {
        throw ProjectionError.damaged(
          "it is of entry \(received.appliedIndex), not of entry \(index)")
      }
    } catch {
      return .failure(InstallProblem(description: "\(error)", isFatal: false))
    }
    // Closed, so that its write-ahead log is gone before another file takes its name.
    projection = nil
    var problem: InstallProblem?
    do {
      _ = try Projection.install(
        received: path, at: target, clusterID: configuration.clusterID,
        replicaID: configuration.id)
    } catch {
      problem = InstallProblem(description: "\(error)", isFatal: false)
    }
    do {
      let opened = try Projection.open(
        path: target, clusterID: configuration.clusterID, replicaID: configuration.id,
        writeAheadLogBytes: configuration.writeAheadLogBytes)
      projection = opened.projection
      if let problem { return .failure(problem) }
      let state = try opened.projection.loadCurrent().restored()
      didWrite(opened.projection)
      return .success(
        InstalledState(
          keyspace: state,
          membership: try opened.projection.membership().flatMap(Membership.init(encoded:))))
    } catch {
      return .failure(
        InstallProblem(description: "the projection can't be opened again: \(error)", isFatal: true)
      )
    }
  }
}
