import CauseSearch
import ClusterChecks
import Keyspace
import LogHistory
import LogTools
import PastCluster

/// Runs the checks for the lanes, at the newest revision and at the one on display.
struct FaultIndex: Sendable {
  /// After this long no further search begins, and the page asks again.
  private static let searchBudget: Duration = .milliseconds(400)
  /// Only the newest periods get a start and an end, because each search reads the history.
  private static let maximumSearches: Int = 50

  private(set) var faults: FaultHistory = FaultHistory()
  /// The follower's last report on the present.
  private(set) var newest: PageFollower.Report?
  private let follower: PageFollower = PageFollower()
  private var displayed: Revision?

  /// The resources whose list fails at the newest revision.
  var failedLists: Set<String> { newest?.scope.failedLists ?? [] }

  /// Returns whether the faults are those of both revisions, each with its start and end.
  ///
  /// - Parameter revision: Nil while the page follows the present.
  mutating func update(
    namespace: String?, displayed revision: Revision?, retained: ClosedRange<Revision>,
    health: HealthHistory, from history: some LogSource
  ) async throws -> Bool {
    func shown(_ all: [Finding], at revision: Revision) -> [Finding] {
      let subjects = Set(all.map(\.subject))
      func state(_ subject: Subject) -> Health.State {
        health.lane(of: subject.key).segment(at: revision).health.state
      }
      // One cause gets one lane.
      return all.filter { finding in
        let isExplained = finding.dependencies.contains {
          subjects.contains($0) || ![.healthy, .absent].contains(state($0))
        }
        return !isExplained && !state(finding.subject).isBroken
          && !(finding.isSymptom && finding.subject.isOne(of: .pods))
      }
    }
    guard
      let newest = try await follower.report(
        namespace: namespace, from: history, budget: Self.searchBudget)
    else { return false }
    self.newest = newest
    if let revision, revision < newest.revision, retained.contains(revision), revision != displayed
    {
      let past = try await history.faults(at: revision, namespace: namespace)
      faults.record(shown(past.findings, at: revision), at: revision, isChecked: past.scope.covers)
      displayed = revision
    }
    faults.record(
      shown(newest.findings, at: newest.revision), at: newest.revision,
      isChecked: newest.scope.covers)
    return try await search(in: history)
  }

  private mutating func search(in history: some LogSource) async throws -> Bool {
    let deadline = ContinuousClock.now + Self.searchBudget
    for (index, period) in faults.periods.enumerated().reversed().prefix(Self.maximumSearches)
    where !period.isSearched {
      guard .now < deadline else { return false }
      let key = period.finding.subject.key
      func segment(at revision: Revision?) async throws -> Lane.Segment {
        var segment = Lane.Segment(health: Health(.healthy), key: key)
        guard let revision else { return segment }
        segment.revision = revision
        segment.time = try await history.moment(.revision(revision)).timeMilliseconds ?? 0
        segment.key = (try? await history.changes(at: revision))?.first?.event.key ?? key
        return segment
      }
      do {
        if period.start == nil {
          let created = try await history.lastChange(of: key, notAfter: period.seen)?.event
            .createRevision
          faults.periods[index].creation = try? await segment(at: created)
          faults.periods[index].start = try await segment(
            at: history.onset(of: period.finding, at: period.seen))
        }
        if let gone = period.gone {
          faults.periods[index].end = try await segment(
            at: history.end(of: period.finding, in: period.seen...gone) ?? gone)
          if try await history.lastChange(of: key, notAfter: gone)?.event.kind == .delete {
            faults.periods[index].end?.health = Health(.absent)
          }
        }
      } catch let error as LogToolError where error.kind == .compacted {
        faults.periods[index].start = try await segment(at: nil)
        faults.periods[index].end = period.gone.map {
          Lane.Segment(health: Health(.healthy), key: key, revision: $0)
        }
      }
    }
    return true
  }
}
