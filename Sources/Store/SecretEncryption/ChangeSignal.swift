import Keyspace
import Synchronization

/// Lets one task wait for a change under a key prefix.
final class ChangeSignal: WatchSink {
  private struct State {
    var handle: (any WatchHandle)?
    var hasEnded: Bool = true
    var hasChanged: Bool = false
    var sleep: Task<Void, Never>?
  }

  private let store: any EventStore
  private let prefix: Key
  private let state: Mutex<State> = Mutex(State())

  init(store: any EventStore, prefix: Key) {
    self.store = store
    self.prefix = prefix
  }

  /// Starts the watch unless it is running. Call it before reading the state.
  func subscribe() {
    guard state.withLock({ exchange(&$0.hasEnded, with: false) }) else { return }
    let handle = try? store.watch(prefix: prefix, after: store.current().revision, sink: self)
    state.withLock { state in
      state.handle = handle
      if handle == nil { state.hasEnded = true }
    }
  }

  /// Returns true if something changed since the last call, false after `timeout`.
  func wait(timeout: Duration) async -> Bool {
    let sleep = Task { _ = try? await Task.sleep(for: timeout) }
    let hasChanged = state.withLock { state in
      state.sleep = sleep
      return state.hasChanged
    }
    if hasChanged { sleep.cancel() }
    await withTaskCancellationHandler {
      await sleep.value
    } onCancel: {
      sleep.cancel()
    }
    return state.withLock { exchange(&$0.hasChanged, with: false) } || Task.isCancelled
  }

  func cancel() { state.withLock { $0.handle.take() }?.cancel() }

  func receive(_ events: [Event], upTo revision: Revision) {
    guard !events.isEmpty else { return }
    state.withLock { state in
      state.hasChanged = true
      return state.sleep
    }?.cancel()
  }

  /// The waiter subscribes again after its timeout.
  func end(_ error: StoreError) { state.withLock { $0.hasEnded = true } }
}
