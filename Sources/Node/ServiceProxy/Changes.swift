import Synchronization

/// Whether anything changed since rules were last written, and who waits for it.
final class Changes: Sendable {
  private struct State {
    var isDirty = true
    var waiter: CheckedContinuation<Void, Never>?
  }

  private let state = Mutex(State())

  func mark() {
    let waiter = state.withLock { state in
      state.isDirty = true
      defer { state.waiter = nil }
      return state.waiter
    }
    waiter?.resume()
  }

  func clear() { state.withLock { $0.isDirty = false } }

  func wait() async {
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let isReady = state.withLock { state in
          if state.isDirty || Task.isCancelled { return true }
          state.waiter = continuation
          return false
        }
        if isReady { continuation.resume() }
      }
    } onCancel: {
      mark()
    }
  }
}
