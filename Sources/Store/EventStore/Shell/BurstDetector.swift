/// Detects the end of a burst of writes while others, such as node heartbeats, continue. Pure.
struct BurstDetector: Sendable {
  /// The least amount of log whose freed memory is worth returning.
  static let minimumBytes: Int = 8 << 20
  /// The shortest time over which a write rate is measured.
  static let intervalNanoseconds: UInt64 = 2_000_000_000
  /// A burst has ended once the rate has fallen to its peak divided by this.
  private static let decline: Double = 3

  private var intervalStart: UInt64?
  private var intervalBytes: Int = 0
  /// The bytes and the highest rate since the last burst ended.
  private var totalBytes: Int = 0
  private var peakRate: Double = 0

  /// Records a write of `bytes` at `now`, in monotonic nanoseconds.
  ///
  /// - Parameter hasBacklog: Whether the burst's entries still await the projection, which defers
  ///   its end.
  /// - Returns: True once for each burst, after its end. A steady load counts as a series of bursts.
  mutating func record(bytes: Int, at now: UInt64, hasBacklog: Bool) -> Bool {
    let start = intervalStart ?? now
    intervalStart = start
    intervalBytes += bytes
    totalBytes += bytes
    guard now >= start + Self.intervalNanoseconds else { return false }
    let rate = Double(intervalBytes) / Double(now - start)
    (intervalStart, intervalBytes) = (now, 0)
    peakRate = max(peakRate, rate)
    // Without this limit, a steady load would keep the memory of its worst moment for ever.
    let longestNanoseconds: Double = 30e9
    let hasEnded =
      rate * Self.decline <= peakRate || Double(totalBytes) >= peakRate * longestNanoseconds
    guard totalBytes >= Self.minimumBytes, hasEnded, !hasBacklog else { return false }
    (totalBytes, peakRate) = (0, 0)
    return true
  }
}
