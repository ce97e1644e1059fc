import NIOCore
import Synchronization

/// The timers of all streamed responses on one event loop, such as timeouts and bookmarks.
///
/// Cancelling one of the loop's own timers searches all of them, so with thousands of watches their
/// ends would cost the square of their number. Here a timer is a dictionary entry in a slot of a
/// tenth of a second, and the loop has one timer, for the earliest slot.
final class StreamTimers: Sendable {
  struct Timer: Hashable, Sendable {
    fileprivate var slot: UInt64
    fileprivate var id: UInt64
  }

  private struct State {
    var slots: [UInt64: [UInt64: @Sendable () -> Void]] = [:]
    var lastID: UInt64 = 0
    var wake: (slot: UInt64, timer: Scheduled<Void>)?
  }

  private static let slotNanoseconds: UInt64 = 100_000_000

  private let loop: any EventLoop
  private let state: Mutex<State> = Mutex(State())

  init(_ loop: any EventLoop) { self.loop = loop }

  /// Calls `action` on the loop, at the end of the deadline's slot.
  func add(at deadline: NIODeadline, _ action: @escaping @Sendable () -> Void) -> Timer {
    let slot = (deadline.uptimeNanoseconds + Self.slotNanoseconds - 1) / Self.slotNanoseconds
    return state.withLock { state in
      state.lastID += 1
      state.slots[slot, default: [:]][state.lastID] = action
      wake(at: slot, &state)
      return Timer(slot: slot, id: state.lastID)
    }
  }

  func cancel(_ timer: Timer) {
    // The action is released outside the lock.
    _ = state.withLock { state in
      let action = state.slots[timer.slot]?.removeValue(forKey: timer.id)
      if state.slots[timer.slot]?.isEmpty == true { state.slots[timer.slot] = nil }
      return action
    }
  }

  private func wake(at slot: UInt64, _ state: inout State) {
    guard slot < state.wake?.slot ?? .max else { return }
    state.wake?.timer.cancel()
    let deadline = NIODeadline.uptimeNanoseconds(slot * Self.slotNanoseconds)
    state.wake = (slot, loop.scheduleTask(deadline: deadline) { self.fire(slot) })
  }

  /// Runs one slot, so that a loop that has fallen behind also does other work between two.
  private func fire(_ slot: UInt64) {
    let actions = state.withLock { state in
      let actions = state.slots.removeValue(forKey: slot) ?? [:]
      if state.wake?.slot == slot { state.wake = nil }
      if let next = state.slots.keys.min() { wake(at: next, &state) }
      return actions
    }
    for action in actions.values { action() }
  }
}
