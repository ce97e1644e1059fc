import ClusterChecks
import Keyspace
import LogHistory

/// The periods of the faults that the checks have found at some revisions. Pure.
///
/// Failures that a workload's status reports are in `HealthHistory`, at every revision.
struct FaultHistory: Sendable {
  struct Period: Sendable {
    var finding: Finding
    /// The first and the last revision that are known to have the fault.
    var first: Revision
    var seen: Revision
    /// Nil until it has been searched for. The lane then shows the fault throughout.
    var start: Lane.Segment?
    /// A later revision without the fault, and the write that ended it once that is known.
    var gone: Revision?
    /// Its health is `absent` if the subject was deleted.
    var end: Lane.Segment?
    /// The write that created the subject, if it is retained.
    var creation: Lane.Segment?

    var isSearched: Bool { start != nil && (gone == nil || end != nil) }
    fileprivate var revisions: Range<Revision> {
      let first = start?.revision ?? first
      return first..<max(first + 1, end?.revision ?? gone ?? .max)
    }
  }

  private static let maximumPeriods: Int = 2_000

  var periods: [Period] = []

  /// Adds the findings of a revision. Record the newest revision after any older one.
  ///
  /// - Parameter isChecked: Whether the inputs of an earlier finding could be read again.
  mutating func record(_ findings: [Finding], at revision: Revision, isChecked: (Finding) -> Bool) {
    var new = Dictionary(grouping: findings, by: \.subject)
    for (index, period) in periods.enumerated()
    where period.revisions.contains(revision) || period.start == nil && revision < period.first {
      let subject = period.finding.subject
      if let same = new[subject]?.firstIndex(where: period.finding.isSameFault) {
        new[subject]?.remove(at: same)
        periods[index].first = min(period.first, revision)
        periods[index].seen = max(period.seen, revision)
      } else if revision > period.seen, isChecked(period.finding) {
        periods[index].gone = revision
      }
    }
    periods += new.values.joined().sorted(by: Finding.isOrdered).map {
      Period(finding: $0, first: revision, seen: revision)
    }
    periods.removeFirst(max(0, periods.count - Self.maximumPeriods))
  }

  /// Returns the lane of an object that is no workload, which is healthy only while it exists.
  static func lifetime(_ periods: [Period], of key: Key) -> Lane {
    let edges = periods.flatMap { [$0.creation, $0.end].compactMap(\.self) }
    let isOld = periods.contains { $0.start != nil && $0.creation?.time ?? 0 == 0 }
    return Lane(
      [Lane.Segment(health: Health(isOld ? .healthy : .absent), key: key)]
        + edges.filter { $0.time > 0 }.sorted { $0.revision < $1.revision })
  }

  /// Returns `lane` with each period as a failure, except where it shows one already.
  static func overlay(_ periods: [Period], on lane: Lane, of key: Key) -> Lane {
    let healthy = Health(.healthy)
    let edges = periods.flatMap { period in
      [period.start ?? Lane.Segment(health: healthy, key: key, revision: period.first)]
        + [period.end].compactMap(\.self)
    }
    return Lane(
      (lane.segments + edges).sorted { $0.revision < $1.revision }.map { edge in
        var segment = edge
        segment.health = lane.segment(at: edge.revision).health
        guard !segment.health.state.isBroken,
          let finding = periods.first(where: { $0.revisions.contains(edge.revision) })?.finding
        else { return segment }
        segment.health = Health(finding.kind.has(.outage) ? .down : .degraded, finding.message)
        return segment
      })
  }
}
