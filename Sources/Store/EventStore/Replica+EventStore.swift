import Keyspace
import Raft

extension Replica {
  public func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    let result = await withUnsafeContinuation { (continuation: CoreInput.Commit) in
      if !mailbox.offer(.commit(transaction, continuation)) {
        continuation.resume(returning: .failure(refusal))
      }
    }
    return try result.get()
  }

  /// Proposes `earlier` in order and then `transaction`, so that they can share one sync.
  ///
  /// Any of them may fail alone, so each should compare a write of the one before it.
  public func commit(_ transaction: Transaction, after earlier: [Transaction])
    async throws(StoreError) -> TransactionResult
  {
    guard mailbox.offer(.propose(earlier)) else { throw refusal }
    return try await commit(transaction)
  }

  public func barrier() async throws(StoreError) -> Revision {
    // Alone, this replica has published whatever anybody was told is done: there is nobody to ask.
    if standsAlone.load(ordering: .relaxed), !mailbox.isClosed {
      statistics.countLocalBarrier()
      return hub.publishedRevision
    }
    let result = await withUnsafeContinuation { (continuation: CoreInput.Barrier) in
      if !mailbox.offer(.barrier(continuation)) {
        continuation.resume(returning: .failure(refusal))
      }
    }
    return try result.get()
  }

  public func current() -> any KeyspaceReader { hub.current }

  /// What this replica knows about itself; `nil` once it has stopped.
  public func status() async -> ReplicaStatus? {
    await withUnsafeContinuation { continuation in
      if !mailbox.post(.status(continuation)) { continuation.resume(returning: nil) }
    }
  }

  /// Whether the cluster goes on without this replica: for some seconds more it can answer what it was
  /// asked for.
  public func isLeaving() async -> Bool {
    // With all that was committed by now, an earlier removal has been made up for, if it was.
    guard (try? await barrier()) != nil, let status = await status() else { return false }
    return status.membership.leaving.contains(status.id)
  }

  /// Asks this replica, if it leads, to hand over: to `peer`, or to who has most of the log.
  public func transferLeadership(to peer: ReplicaID? = nil) {
    mailbox.post(.transferLeadership(peer))
  }

  /// Has the members changed; this replica must lead. Returns the new membership once it is
  /// committed. A new voter has its vote only when it has the log, which `status` tells.
  ///
  /// - Throws: `invalid` where the change can't be; `unavailable` where another replica leads,
  ///   another change is under way, or the outcome is not known.
  public func changeMembership(
    _ change: MembershipChange
  ) async throws(StoreError) -> Membership {
    guard transport != nil else {
      throw .invalid(
        "this server has no peer listener, so it cannot change membership; start with at least two "
          + "servers in cluster.conf")
    }
    let result = await withUnsafeContinuation { (continuation: CoreInput.Change) in
      if !mailbox.offer(.changeMembership(change, continuation)) {
        continuation.resume(returning: .failure(refusal))
      }
    }
    return try result.get()
  }

  private var refusal: StoreError {
    mailbox.isClosed
      ? .stopped("the replica is shut down")
      : .unavailable("too many requests are pending on this replica; try again")
  }
}
