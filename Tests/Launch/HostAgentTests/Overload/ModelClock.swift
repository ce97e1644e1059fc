import Raft

/// The time and the randomness of a simulation. Times are milliseconds.
final class ModelClock {
  static let step: Int64 = 50

  private(set) var now: Int64 = 0
  private var random: SplitMix64
  private var timers: [Int64: [() -> Void]] = [:]

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  func bits() -> UInt64 { random.next() }

  /// Returns a number from 0 to 1.
  func jitter() -> Double { Double(bits() >> 11) / Double(1 << 53) }

  /// Runs `action` in the first later step that is not before `delay` has passed.
  func after(_ delay: Int64, _ action: @escaping () -> Void) {
    let steps = max(1, (delay + Self.step - 1) / Self.step)
    timers[now + steps * Self.step, default: []].append(action)
  }

  func advance() {
    now += Self.step
    for action in timers.removeValue(forKey: now) ?? [] { action() }
  }

  /// Releases the actions, which refer to this clock.
  func stop() { timers = [:] }
}
