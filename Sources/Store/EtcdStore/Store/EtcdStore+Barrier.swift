import Keyspace
import Synchronization

extension EtcdStore {
  /// Callers that wait for the next linearizable read, which serves all of them.
  struct Barriers {
    var waiting: [UnsafeContinuation<Result<Revision, StoreError>, Never>] = []
    var isReading: Bool = false
    var hasFailed: Bool = false
  }

  private static let maximumBarriers: Int = 65_536

  /// Reads the revision of the commit key linearizably, and waits until the cache has it.
  ///
  /// etcd's own revision would not do: other programs raise it without an event under this prefix.
  public func barrier() async throws(StoreError) -> Revision {
    let result: Result<Revision, StoreError> = await withUnsafeContinuation { continuation in
      let (isAccepted, isFirst) = barriers.withLock { barriers in
        guard barriers.waiting.count < Self.maximumBarriers else { return (false, false) }
        barriers.waiting.append(continuation)
        return (true, !exchange(&barriers.isReading, with: true))
      }
      if !isAccepted {
        continuation.resume(
          returning: .failure(.unavailable("too many reads are pending on this server; try again")))
      }
      if isFirst { Task(executorPreference: EtcdLoop.shared) { await self.serveBarriers() } }
    }
    return try result.get()
  }

  private func serveBarriers() async {
    while true {
      let waiting = barriers.withLock { barriers in
        barriers.isReading = !barriers.waiting.isEmpty
        return exchange(&barriers.waiting, with: [])
      }
      guard !waiting.isEmpty else { return }
      let result: Result<Revision, StoreError>
      do { result = .success(try await catchUp()) } catch {
        result = .failure(StoreError(etcd: error))
      }
      barriers.withLock { $0.hasFailed = (try? result.get()) == nil }
      for continuation in waiting { continuation.resume(returning: result) }
    }
  }

  private func catchUp() async throws -> Revision {
    let (applied, stopped) = state.withLock { ($0.cache.commitRevision, $0.stopped) }
    if let stopped { throw stopped }
    let response = try await prefix.client.range(.init(key: prefix.layout.commit, keysOnly: true))
    let commit = response.kvs.first?.revision ?? 0
    guard commit >= applied else {
      stopAsReplaced()
      throw StoreError.stopped(prefix.replaced.description)
    }
    try await wait(for: commit)
    return state.withLock { state in
      state.cache.confirm(response.revision, commit: commit)
      return state.published
    }
  }
}
