import Keyspace
import Synchronization

/// Says that something below one of some prefixes has changed, without saying what, until it is
/// stopped; where a watch ends, it watches anew.
package final class ChangeSubscription: Sendable {
  private struct State {
    var handles: [Key: any WatchHandle] = [:]
    var isStopped = false
  }

  private let store: any EventStore
  private let prefixes: [Key]
  private let state = Mutex(State())

  package init(_ store: any EventStore, prefixes: [Key]) {
    self.store = store
    self.prefixes = prefixes
  }

  /// Calls `changed` after each change from now on, on any thread. Only once.
  package func begin(_ changed: @escaping @Sendable () -> Void) {
    beginWithEvents { _ in changed() }
  }

  /// Like `begin`, but passes each batch of events, or nil if events may have been missed.
  package func beginWithEvents(_ changed: @escaping @Sendable ([Event]?) -> Void) {
    for prefix in prefixes { subscribe(prefix, changed) }
  }

  package func stop() {
    let handles = state.withLock { state in
      state.isStopped = true
      defer { state.handles = [:] }
      return Array(state.handles.values)
    }
    for handle in handles { handle.cancel() }
  }

  private func subscribe(_ prefix: Key, _ changed: @escaping @Sendable ([Event]?) -> Void) {
    guard !state.withLock({ $0.isStopped }) else { return }
    let sink = ChangeSink { [weak self] events in
      changed(events)
      if events == nil { self?.resubscribe(prefix, changed) }
    }
    do throws(StoreError) {
      let handle = try store.watch(prefix: prefix, after: store.current().revision, sink: sink)
      let isStopped = state.withLock { state in
        if !state.isStopped { state.handles[prefix] = handle }
        return state.isStopped
      }
      if isStopped { handle.cancel() }
    } catch {
      resubscribe(prefix, changed)
    }
  }

  private func resubscribe(_ prefix: Key, _ changed: @escaping @Sendable ([Event]?) -> Void) {
    Task { [weak self] in
      try? await Task.sleep(nanoseconds: 100_000_000)
      self?.subscribe(prefix, changed)
      // Whatever happened in between was not told.
      changed(nil)
    }
  }
}

private final class ChangeSink: WatchSink {
  private let changed: @Sendable ([Event]?) -> Void

  init(changed: @escaping @Sendable ([Event]?) -> Void) { self.changed = changed }

  func receive(_ events: [Event], upTo revision: Revision) {
    if !events.isEmpty { changed(events) }
  }

  func end(_ error: StoreError) { changed(nil) }
}
