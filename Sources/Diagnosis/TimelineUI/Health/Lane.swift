import ClusterChecks
import Keyspace
import LogHistory

/// The health of one workload over time. Times are Unix milliseconds.
struct Lane: Sendable, Equatable {
  /// A health that lasts until the next segment.
  struct Segment: Sendable, Equatable {
    var health: Health
    /// The write that began it. Revision and time are 0 if it began before the known history.
    var key: Key
    var revision: Revision = 0
    var time: UInt64 = 0
  }

  /// A period in which a workload was broken.
  struct Incident: Sendable, Equatable {
    /// The first broken segment.
    var start: Segment
    /// The time at which the workload left health, possibly for the rollout that broke it.
    var onset: UInt64
    /// The worst state, with the first reason.
    var worst: Health
    /// The segment that ended it; nil while it lasts.
    var end: Segment?
  }

  /// The time before a window that is read too, because an incident may begin in it.
  static let leadMilliseconds: UInt64 = 600_000
  /// A shorter recovery, as in a crash loop, does not end an incident.
  private static let relapseMilliseconds: UInt64 = 60_000

  /// Oldest first; never empty.
  private(set) var segments: [Segment]

  /// - Parameter segments: At least one. A workload that has had no ready pod since it was created
  ///   or scaled up from zero becomes progressing instead of down, unless something failed.
  init(_ segments: [Segment]) {
    self.segments = []
    var isStarting = false
    for var segment in segments {
      if isStarting, segment.health == Health(.down) { segment.health = Health(.progressing) }
      if segment.health.state != .progressing { isStarting = segment.health.state.isStopped }
      if segment.health != self.segments.last?.health { self.segments.append(segment) }
    }
  }

  func segment(at revision: Revision) -> Segment {
    segments.last { $0.revision <= revision } ?? segments[0]
  }

  /// Returns the segments that overlap `window`; never empty.
  func segments(in window: Range<UInt64>) -> ArraySlice<Segment> {
    let first = segments.lastIndex { $0.time <= window.lowerBound } ?? 0
    let last = segments.lastIndex { $0.time < window.upperBound } ?? 0
    return segments[first...max(first, last)]
  }

  /// Returns the segments in `window`, reduced to the worst and the last of each of `slots` equal
  /// parts. An outage stays visible however short it is.
  func segments(in window: Range<UInt64>, slots: UInt64) -> [Segment] {
    let visible = segments(in: window)
    let parts = window.partition(visible.dropFirst(), slots: slots, time: \.time)
    return visible.prefix(1)
      + parts.flatMap { part -> [Segment] in
        let worst = part.max { $0.health.state.severity < $1.health.state.severity }
        return (worst == part.last ? [worst] : [worst, part.last]).compactMap(\.self)
      }
  }

  /// Returns the incident at a revision, or else the latest one that overlaps `window`.
  func incident(in window: Range<UInt64>, around revision: Revision, changes: [Change]) -> Incident?
  {
    var found = incident(in: window, changes: changes)
    guard segment(at: revision).health.state.isBroken else { return found }
    while let start = found?.start, start.revision > revision, start.time > window.lowerBound,
      let earlier = incident(in: window.lowerBound..<start.time, changes: changes),
      earlier.start.revision < start.revision
    {
      found = earlier
    }
    return found
  }

  /// Returns the latest incident that overlaps `window`.
  ///
  /// - Parameter changes: People's changes. One that follows a recovery makes a relapse a new
  ///   incident.
  func incident(in window: Range<UInt64>, changes: [Change]) -> Incident? {
    let visible = segments(in: window)
    guard let last = visible.lastIndex(where: \.health.state.isBroken) else { return nil }
    var first = last
    while let earlier = segments[..<first].lastIndex(where: \.health.state.isBroken) {
      let recovery = segments[earlier + 1]
      let gap = recovery.revision..<segments[first].revision
      guard segments[first].time < recovery.time + Self.relapseMilliseconds,
        gap.isEmpty || !changes.contains(where: { gap.contains($0.event.revision) })
      else { break }
      first = earlier
    }
    let broken = segments[first...last].map(\.health).filter(\.state.isBroken)
    let followsRollout = first > 0 && segments[first - 1].health.state == .progressing
    return Incident(
      start: segments[first], onset: segments[followsRollout ? first - 1 : first].time,
      worst: Health(
        broken.contains { $0.state == .down } ? .down : .degraded,
        broken.first { !$0.reason.isEmpty }?.reason ?? ""),
      end: segments[last...].first { !$0.health.state.isBroken })
  }
}

extension Lane.Segment {
  init(_ health: Health, from event: LoggedEvent) {
    self.init(
      health: health, key: event.key, revision: event.revision, time: event.timeMilliseconds)
  }
}

extension Range<UInt64> {
  /// Divides the range into `slots` equal parts, and groups consecutive items by the part that
  /// contains their time. Items outside the range are left out.
  func partition<Item>(_ items: some Sequence<Item>, slots: UInt64, time: (Item) -> UInt64)
    -> [[Item]]
  {
    let width = Swift.max(1, (upperBound - lowerBound) / slots)
    var parts: [[Item]] = []
    var current: UInt64?
    for item in items where contains(time(item)) {
      // Absolute slots keep their contents while the window moves.
      if time(item) / width != current { parts.append([]) }
      current = time(item) / width
      parts[parts.count - 1].append(item)
    }
    return parts
  }
}
