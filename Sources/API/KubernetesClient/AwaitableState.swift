import NIOConcurrencyHelpers

/// A value under a lock, for whose changes tasks can wait.
final class AwaitableState<Value: Sendable>: Sendable {
  private struct Waiter {
    var condition: @Sendable (Value) -> Bool
    var continuation: CheckedContinuation<Value?, Never>
  }

  private struct State {
    var value: Value
    /// At most one per waiting task.
    var waiters: [UInt64: Waiter] = [:]
    var lastWaiter: UInt64 = 0
  }

  private let state: NIOLockedValueBox<State>

  init(_ value: Value) { state = NIOLockedValueBox(State(value: value)) }

  var value: Value { state.withLockedValue { $0.value } }

  /// Changes the value and resumes the tasks whose condition now holds.
  @discardableResult
  func update<Result>(_ change: (inout Value) -> Result) -> Result {
    var resumed: [(CheckedContinuation<Value?, Never>, Value)] = []
    let result = state.withLockedValue { state in
      let result = change(&state.value)
      for (id, waiter) in state.waiters where waiter.condition(state.value) {
        state.waiters[id] = nil
        resumed.append((waiter.continuation, state.value))
      }
      return result
    }
    for (continuation, value) in resumed { continuation.resume(returning: value) }
    return result
  }

  /// Returns the first value that satisfies `condition`, or nil if the task is cancelled before.
  ///
  /// The condition runs under the lock, now and after each update.
  @discardableResult
  func wait(until condition: @escaping @Sendable (Value) -> Bool) async -> Value? {
    let (current, id) = state.withLockedValue { state in
      state.lastWaiter += 1
      return (state.value, state.lastWaiter)
    }
    if condition(current) { return current }
    return await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let outcome: Value?? = state.withLockedValue { state in
          if condition(state.value) { return .some(state.value) }
          if Task.isCancelled { return .some(nil) }
          state.waiters[id] = Waiter(condition: condition, continuation: continuation)
          return nil
        }
        if let outcome { continuation.resume(returning: outcome) }
      }
    } onCancel: {
      state.withLockedValue { $0.waiters.removeValue(forKey: id) }?
        .continuation.resume(returning: nil)
    }
  }
}
