import Foundation
import GRPCCore
import Keyspace
import Synchronization

extension EtcdStore {
  private static let maximumPendingCommits: Int = 16_384

  /// Commits in one round trip, unless a compare fails or etcd is unavailable.
  ///
  /// A retry with the same request ID, through any server, takes effect at most once. A conflict is
  /// not recorded, so a retry after a conflict evaluates the compares again.
  public func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    do { try TransactionCodec.validate(transaction) } catch { throw .invalid(error.description) }
    defer { pendingCommits.subtract(1, ordering: .relaxed) }
    guard pendingCommits.add(1, ordering: .relaxed).newValue <= Self.maximumPendingCommits else {
      throw .unavailable("too many writes are pending on this server; try again")
    }
    // A task of its own, so that the caller's cancellation does not leave the outcome unknown.
    let task = Task(executorPreference: EtcdLoop.shared) { [self] in
      var transaction = transaction
      if transaction.requestID == 0 { transaction.requestID = .random(in: 1 ... .max) }
      return try await transaction.mutations.isEmpty ? check(transaction) : write(transaction)
    }
    do { return try await task.value } catch { throw StoreError(etcd: error) }
  }

  /// Evaluates a transaction that only compares.
  private func check(_ transaction: Transaction) async throws -> TransactionResult {
    _ = try await barrier()
    let (result, revision) = state.withLock {
      ($0.cache.result(of: transaction), $0.cache.state.revision)
    }
    try await wait(for: revision)
    return result ?? .committed(revision: revision)
  }

  private func write(_ transaction: Transaction) async throws -> TransactionResult {
    let deadline = ContinuousClock.now + EtcdClient.retryTimeout
    var failure: any Error = StoreError.unavailable("the write is contended; try again")
    repeat {
      do {
        if let result = try await attempt(transaction) {
          state.withLock { $0.unresolved[transaction.requestID] = nil }
          return result
        }
      } catch EtcdError.unavailable(let reason) {
        failure = StoreError.unavailable(reason)
        try await Task.sleep(for: EtcdClient.retryDelay)
      }
    } while ContinuousClock.now < deadline
    throw failure
  }

  /// Returns `nil` if the attempt changed nothing and another may succeed.
  private func attempt(_ transaction: Transaction) async throws -> TransactionResult? {
    let id = transaction.requestID
    let (known, checked) = try lookUp(id)
    if case .committed(let revision) = known {
      try await wait(for: revision)
      return known
    }
    let request = prefix.layout.request(
      for: transaction, formatRevision: format.revision, checked: checked)
    var isFull = false
    do {
      let response = try await prefix.client.attempt { channel in
        let response = try await prefix.client.writeTimeout.measuring { timeout in
          try await channel.call(within: timeout) {
            try await channel.kv.txn(
              request, metadata: EtcdChannel.metadata, options: EtcdChannel.options(timeout: nil))
          }
        }
        try prefix.client.check(response.header, from: channel)
        return response
      }
      if response.succeeded {
        try await wait(for: response.revision)
        return .committed(revision: response.revision)
      }
    } catch EtcdError.noSpace {
      isFull = true
    } catch EtcdError.limitExceeded(let reason) {
      throw StoreError.invalid(reason)
    } catch {
      state.withLock { $0.unresolved[id] = $0.unresolved[id] ?? (checked, .now) }
      throw error
    }
    return try await explainFailure(of: transaction, isFull: isFull)
  }

  /// Returns the result of an earlier attempt, and the revision up to which that was checked.
  private func lookUp(_ id: UInt64) throws -> (result: TransactionResult?, checked: Revision) {
    try state.withLock { state in
      if let stopped = state.stopped { throw stopped }
      let result = state.cache.state.result(ofRequest: id)
      if result == nil, let earlier = state.unresolved[id],
        earlier.checked < state.cache.loadedRevision
      {
        throw StoreError.unavailable(
          "etcd compacted the history that shows whether this write took effect; read the object")
      }
      return (result, state.cache.completeRevision)
    }
  }

  /// Determines from the cache why etcd did not acknowledge a transaction.
  private func explainFailure(of transaction: Transaction, isFull: Bool) async throws
    -> TransactionResult?
  {
    _ = try await barrier()
    _ = try lookUp(transaction.requestID)
    let (result, revision, checked, isUnresolved) = state.withLock { state in
      (
        state.cache.result(of: transaction), state.cache.state.revision,
        state.cache.completeRevision, state.unresolved[transaction.requestID] != nil
      )
    }
    try await wait(for: revision)
    if case .committed = result { return result }
    if isFull, isUnresolved { throw StoreError.unavailable(EtcdError.noSpace.description) }
    if isFull { throw EtcdError.noSpace }
    guard result != nil, isUnresolved else { return result }
    // An earlier attempt may still be in flight and find its compares true later. Writing the slot
    // makes it fail.
    let slot = prefix.layout.slot(of: transaction.requestID)
    let fence = try await prefix.client.transact(
      if: [.init(prefix.layout.format, .equal, format.revision), .init(slot, .less, checked + 1)],
      then: [.put(slot, Data())])
    return fence.succeeded ? result : nil
  }
}
