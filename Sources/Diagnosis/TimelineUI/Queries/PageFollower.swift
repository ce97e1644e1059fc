import ClusterChecks
import FindingAlerts
import Keyspace
import KubernetesCore
import LogHistory
import PastCluster
import RecordedLog

/// The follower of one namespace, or of all, which the page's requests share.
actor PageFollower {
  struct Report: Sendable {
    var findings: [Finding]
    var scope: CheckedScope
    var revision: Revision
    var open: [Incident]
    var closed: [Incident]
    var marks: [KeyVersion: [Finding]]
    var completeSince: Int64
  }

  private var follower: FindingFollower?
  private var isBusy: Bool = false

  /// Returns nil while earlier changes are replayed, or another request is served.
  func report(namespace: String?, from history: any LogSource, budget: Duration) async throws
    -> Report?
  {
    guard !isBusy else { return nil }
    isBusy = true
    defer { isBusy = false }
    if follower == nil {
      var options = FindingFollower.Options(namespace: namespace, gate: FindingGate())
      options.rehearsesUndos = false
      options.marksChanges = true
      (options.diagnosisBudget, options.replayBudget) = (.seconds(3), .seconds(30))
      follower = FindingFollower(options, resuming: try await Self.past(of: namespace, in: history))
    }
    // `isBusy` keeps all other uses out until it is put back.
    guard let taken = follower.take() else { return nil }
    nonisolated(unsafe) var own = taken
    defer { follower = own }
    guard
      try await own.advance(in: history, now: Timestamp.now.milliseconds, deadline: .now + budget),
      let (findings, scope, revision) = own.faults(budget: budget)
    else { return nil }
    return Report(
      findings: findings.filter { $0.severity == .harm }, scope: scope, revision: revision,
      open: own.open, closed: own.closed, marks: own.marks, completeSince: own.completeSince ?? 0)
  }

  /// Recent incidents are found again in the log. The alerts of a recording know the older ones.
  private static func past(of namespace: String?, in history: any LogSource) async throws
    -> IncidentJournal
  {
    let retained = try await history.moment(.latest).retained
    let length = min(retained.upperBound - retained.lowerBound, FindingFollower.replayLimit / 2)
    let journal = history.recording.flatMap {
      try? IncidentJournal(path: "\($0.files.directory)/\(IncidentJournal.fileName)")
    }
    return (journal ?? IncidentJournal()).rewound(
      to: try await history.moment(.revision(max(1, retained.upperBound - length))),
      namespace: namespace)
  }
}
