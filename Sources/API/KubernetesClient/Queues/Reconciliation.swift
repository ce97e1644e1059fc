import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers

/// One call of a `Controller`'s reconcile function, which tracks its reads to find the cause of
/// its writes.
///
/// A reconcile can read a change that is newer than the event for which its key was taken. The
/// queue therefore reports the key's further events here, and informers and clients report reads.
/// `ObservedEvents` picks the cause from both.
///
/// The lock is a leaf: nothing else is locked or awaited under it.
public final class Reconciliation: Sendable {
  /// A read whose events may not have reached the queue yet.
  private struct Read {
    var informer: Informer
    /// The number of batches that the informer had stored at the last read of its cache.
    var batches: UInt64 = 0
    /// The revision of the last read from the API server, until the informer was awaited; else 0.
    var revision: UInt64 = 0
  }

  private struct State {
    var events: ObservedEvents
    /// At most one per informer.
    var reads: [Read] = []
    var informers: SharedInformers?
    var isFinished: Bool = false

    mutating func update(_ informer: Informer, _ change: (inout Read) -> Void) {
      guard !isFinished else { return }
      let index = reads.firstIndex { $0.informer === informer } ?? reads.count
      if index == reads.count { reads.append(Read(informer: informer)) }
      change(&reads[index])
    }
  }

  /// The reconcile that the current task belongs to.
  @TaskLocal public static var current: Reconciliation?

  /// The longest wait for an informer to catch up with a read from the API server. A broken watch
  /// then costs the accuracy of a cause, and does not stop the controller.
  @TaskLocal static var catchUpTimeout: Duration = .seconds(2)

  private let state: NIOLockedValueBox<State>

  init(cause: QueuedCause, informers: SharedInformers?) {
    state = NIOLockedValueBox(State(events: ObservedEvents(cause: cause), informers: informers))
  }

  /// The greatest cause among the observed events whose handlers have run.
  var cause: QueuedCause { state.withLockedValue { $0.events.cause } }

  func queued(_ event: QueuedCause, by resource: GroupVersionResource?) {
    state.withLockedValue { $0.events.queued(event, by: resource) }
  }

  /// Releases the informers, because tasks that inherited the reconcile may outlive it.
  func finish() {
    state.withLockedValue { state in
      state.isFinished = true
      state.reads = []
      state.informers = nil
    }
  }

  // MARK: Reads

  /// Records a read of an informer's cache, which held `batches` batches up to `revision`.
  func didRead(_ informer: Informer, revision: UInt64, batches: UInt64) {
    state.withLockedValue { state in
      state.events.read(informer.resource, at: revision)
      state.update(informer) { $0.batches = max($0.batches, batches) }
    }
  }

  /// Records that the API server returned an object or a list with this `resourceVersion`.
  public func didRead(_ resource: GroupVersionResource, resourceVersion: String) {
    guard let revision = UInt64(resourceVersion) else { return }
    let informers = informers(of: resource)
    state.withLockedValue { state in
      state.events.read(resource, at: revision)
      for informer in informers {
        state.update(informer) { $0.revision = max($0.revision, revision) }
      }
    }
  }

  /// Records that the API server did not find an object.
  ///
  /// The response has no revision, so this waits until the informers have stored the deletion.
  public func didNotFind(_ key: ObjectKey, of resource: GroupVersionResource) async {
    for informer in informers(of: resource) {
      guard let uid = informer[key]?.meta.uid else { continue }
      await Self.catchUp { await informer.waitForDeletion(of: key, uid: uid) }
    }
  }

  /// Records a read of state that handlers keep outside of informers.
  ///
  /// Call it under the lock of that state. The handlers must queue their keys under the same lock.
  public func didReadHandlerState() { state.withLockedValue { $0.events.readAllQueued() } }

  /// Returns once the handlers have run for every change that the reconcile has read, or the task
  /// is cancelled. Handlers never wait for a reconcile, so this cannot deadlock.
  public func waitForHandlers() async {
    for read in state.withLockedValue({ $0.reads }) {
      await read.informer.waitForHandlers(batches: read.batches)
      guard read.revision > 0, read.informer.observedRevision < read.revision else { continue }
      await Self.catchUp { try? await read.informer.wait(for: read.revision) }
      state.withLockedValue { state in
        state.update(read.informer) { if $0.revision == read.revision { $0.revision = 0 } }
      }
    }
  }

  private func informers(of resource: GroupVersionResource) -> [Informer] {
    state.withLockedValue { $0.informers }?.replicaInformers(of: resource) ?? []
  }

  /// Runs `wait`, and cancels it after `catchUpTimeout`.
  private static func catchUp(_ wait: @escaping @Sendable () async -> Void) async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await wait() }
      group.addTask { try? await Task.sleep(for: catchUpTimeout) }
      await group.next()
      group.cancelAll()
    }
  }
}
