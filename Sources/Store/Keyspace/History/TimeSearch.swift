/// Finds the revision of a time in a history whose timestamps a wrong clock has disordered. Pure.
///
/// The event with the closest earlier timestamp is the right one, unless the wrong timestamps cover
/// the requested time. The history then passes that time more than once, and the pass that the most
/// events agree with wins.
package struct TimeSearch {
  private enum Zone {
    case longBefore, before, after, longAfter

    var isBefore: Bool { self == .longBefore || self == .before }
    var isNear: Bool { self == .before || self == .after }
  }

  /// Consecutive events in one zone.
  private struct Run {
    var zone: Zone
    var lastRevision: Revision
    var count: Int
  }

  /// Disorder up to this size is ordinary skew between servers.
  private static let toleranceMilliseconds: UInt64 = 60_000

  /// The timestamps that count as near the requested time.
  package let window: ClosedRange<UInt64>
  private let time: UInt64
  private var runs: [Run] = []
  private var firstTime: UInt64?
  private var lastTime: UInt64 = 0

  package init(milliseconds: UInt64) {
    time = milliseconds
    let tolerance = Self.toleranceMilliseconds
    window = (time - min(time, tolerance))...(time + min(.max - time, tolerance))
  }

  /// Adds the next events in revision order. Several at once must lie on one side of `window`.
  package mutating func add(through revision: Revision, milliseconds: UInt64, count: Int = 1) {
    firstTime = firstTime ?? milliseconds
    lastTime = milliseconds
    let isNear = window.contains(milliseconds)
    let zone: Zone =
      milliseconds <= time ? (isNear ? .before : .longBefore) : (isNear ? .after : .longAfter)
    if runs.last?.zone != zone { runs.append(Run(zone: zone, lastRevision: revision, count: 0)) }
    runs[runs.count - 1].lastRevision = revision
    runs[runs.count - 1].count += count
  }

  /// Returns the revision of the time; nil if the history begins later.
  ///
  /// - Parameter closest: The event with the greatest timestamp up to the time.
  package func revision(closest: Revision) -> Revision? {
    guard let own = runs.firstIndex(where: { $0.lastRevision >= closest }), runs[own].zone.isBefore
    else { return closest }
    if !runs[0].zone.isBefore, runs[own].zone == .longBefore, firstTime ?? 0 <= lastTime {
      return nil
    }
    // Up to a constant, the number of events that contradict an answer at the end of each run.
    var contradictions: [Int] = []
    for run in runs {
      contradictions.append(
        (contradictions.last ?? 0) + (run.zone.isBefore ? -run.count : run.count))
    }
    // Passes count only if a jump separates them from `closest`.
    let previousJump = runs[..<own].lastIndex { !$0.zone.isNear } ?? 0
    let nextJump = runs[(own + 1)...].firstIndex { !$0.zone.isNear } ?? runs.count
    var best = own
    for index in runs.indices.dropLast()
    where (index < previousJump || index > nextJump) && runs[index].zone == .before
      && runs[index + 1].zone == .after && contradictions[index] < contradictions[best]
    {
      best = index
    }
    return best == own ? closest : runs[best].lastRevision
  }
}
