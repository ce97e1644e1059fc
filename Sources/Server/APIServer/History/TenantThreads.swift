import JSONDocument
import LogHistory
import Synchronization

/// Gives each tenant with queries in flight one thread. The caller bounds the queries.
///
/// The diff of one large object cannot yield, so only the kernel can share the time fairly.
final class TenantThreads: Sendable {
  private let threads: Mutex<[ExactString: (queue: BlockingQueue, queries: Int)]> = Mutex([:])

  var count: Int { threads.withLock { $0.count } }

  func run<Value: Sendable>(for tenant: String, _ body: @Sendable () async throws -> Value)
    async throws -> Value
  {
    let key = ExactString(tenant)
    let queue = threads.withLock { threads in
      let (queue, queries) = threads[key] ?? (BlockingQueue(label: "taffrail.history.query"), 0)
      threads[key] = (queue, queries + 1)
      return queue
    }
    defer {
      threads.withLock { threads in
        threads[key]?.queries -= 1
        if threads[key]?.queries == 0 { threads[key] = nil }
      }
    }
    return try await withTaskExecutorPreference(queue) { try await body() }
  }
}
