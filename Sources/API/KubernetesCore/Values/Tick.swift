/// Aligns periodic work to multiples of its interval, so that timers share their wake-ups.
///
/// Waking a thread costs more than most periodic checks do. The multiples count from the machine's
/// boot, so they differ among hosts.
public enum Tick {
  /// Returns the time until the next multiple of `interval`, shifted by `phase`.
  public static func remaining(
    of interval: Duration, phase: Duration = .zero, now: ContinuousClock.Instant = .now
  ) -> Duration {
    guard interval > .zero else { return .zero }
    let elapsed = now - ContinuousClock().systemEpoch + interval - phase
    return interval - Duration(attoseconds: elapsed.attoseconds % interval.attoseconds)
  }

  /// Sleeps until the next multiple of `interval`, which may be soon.
  ///
  /// - Returns: False if the task is cancelled.
  @discardableResult
  public static func next(_ interval: Duration) async -> Bool {
    let now = ContinuousClock.now
    return (try? await Task.sleep(until: now + remaining(of: interval, now: now))) != nil
  }
}

#if compiler(<6.3)
  extension ContinuousClock {
    /// The clock's zero. An instant has no other field than its distance from that.
    fileprivate var systemEpoch: Instant { unsafeBitCast(Duration.zero, to: Instant.self) }
  }
#endif
