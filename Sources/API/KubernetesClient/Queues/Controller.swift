import KubernetesCore
import Logging

/// When a reconciler wants its key back.
public enum Requeue: Sendable, Hashable {
  case after(milliseconds: Int64)
  /// Like after a failure: soon, then ever later.
  case backingOff
}

/// Workers that reconcile the keys of a queue.
///
/// One key is never reconciled twice at once. Each call is a `Reconciliation`, whose writes name
/// the newest event of the key that it has read. A call that throws is repeated, ever later.
public struct Controller<Key: Hashable & Sendable>: Sendable {
  public let name: String
  public let queue: WorkQueue<Key>
  private let workers: Int
  private let informers: SharedInformers?
  private let logger: Logger
  private let reconcile: @Sendable (Key) async throws -> Requeue?

  /// - Parameter informers: The informers that fill the queue. With them, a change that
  ///   `reconcile` reads from the API server is a cause even if their watches lag.
  public init(
    name: String, queue: WorkQueue<Key>, workers: Int = 4, informers: SharedInformers? = nil,
    reconcile: @escaping @Sendable (Key) async throws -> Requeue?
  ) {
    precondition(workers > 0)
    self.name = name
    self.queue = queue
    self.workers = workers
    self.informers = informers
    self.reconcile = reconcile
    logger = Logger(label: "taffrail.controller.\(name)")
  }

  /// Works until the task is cancelled or the queue is shut down.
  public func run() async {
    let metrics = WorkQueueMetrics.current
    metrics?.add(queue, controller: name)
    defer { metrics?.remove(queue) }
    ReconcileScope.current?.name(queue, controller: name)
    await withTaskGroup(of: Void.self) { group in
      for _ in 0..<workers { group.addTask { await work() } }
    }
  }

  private func work() async {
    while let item = await queue.next() {
      let reconciliation = queue.beginReconciliation(of: item, informers: informers)
      do {
        let requeue = try await Reconciliation.$current.withValue(reconciliation) {
          try await reconcile(item.key)
        }
        switch requeue {
        case nil: queue.forgetFailures(item.key)
        case .after(let milliseconds):
          queue.forgetFailures(item.key)
          queue.add(item.key, cause: reconciliation.cause, afterMilliseconds: milliseconds)
        case .backingOff: queue.addAfterFailure(item.key, cause: reconciliation.cause)
        }
      } catch {
        // The owner of a scope reports rejected writes itself.
        if !Task.isCancelled, ReconcileScope.current == nil { report(error, item.key) }
        queue.addAfterFailure(item.key, cause: reconciliation.cause)
      }
      queue.done(item.key)
    }
  }

  private func report(_ error: any Error, _ key: Key) {
    // Another writer was first, or the object or its namespace is on the way out: the next try
    // sees what it did.
    if let status = error as? APIStatus,
      status.code == 409 || status.code == 404
        || status.code == 403 && status.message.hasSuffix("because it is being terminated")
    {
      logger.debug("\(key): \(error)")
    } else {
      logger.warning("\(key): \(error)")
    }
  }
}
