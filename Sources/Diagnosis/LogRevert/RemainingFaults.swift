import CauseSearch
import ClusterChecks
import Keyspace
import LogHistory
import LogTools
import PastCluster

/// The faults after a revert that its target did not have, and that concern the reverted objects
/// or appeared with the revert.
public struct RemainingFaults: Sendable {
  public let findings: [Finding]
  /// The resources without which the checks say little, and that could not be read.
  public let unread: [String]

  /// Repeats the checks while a fault may be transient, for at most `patience`.
  ///
  /// - Parameters:
  ///   - start: A revision from before the revert's first write; nil if it had nothing to write.
  ///   - source: Returns a history with every write so far.
  public init(
    after request: RevertRequest, plan: RevertPlan, start: Revision?, patience: Duration,
    source: () async throws -> any LogSource
  ) async throws {
    let deadline = ContinuousClock.now + patience
    let (revision, namespace) = request.checkedScope
    var baseline: Baseline?
    while true {
      let history = try await source()
      let all = try await history.findings(since: revision, namespace: namespace)
      var found = all.filter { $0.severity == .harm && !$0.isAccepted }
      if !found.isEmpty, baseline == nil {
        baseline = try await Baseline(request, plan, start: start, in: history)
      }
      if let baseline { found.removeAll(where: baseline.isUnrelated) }
      guard found.contains(where: { $0.kind.has(.endsWithRollout) }), .now < deadline else {
        findings = found
        unread = all.filter { $0.kind == .unreadable && $0.subject.name.isEmpty }.map(
          \.subject.resource)
        return
      }
      try await Task.sleep(for: .milliseconds(500))
    }
  }
}

/// The faults that were there when the revert began.
private struct Baseline {
  private let faults: [Finding]
  private let scope: ChangeScope

  init(_ request: RevertRequest, _ plan: RevertPlan, start: Revision?, in source: any LogSource)
    async throws
  {
    let (revision, namespace) = request.checkedScope
    let latest = try await source.moment(.latest).revision
    var past = try await PastState(reading: source, at: revision, namespace: nil)
    past.time = try await source.moment(.revision(revision)).time
    let target = past.checked
    let before = try await PastState(reading: source, at: start ?? latest, namespace: nil).checked
    let reverted = (plan.subjects + plan.steps.map(\.reference)).compactMap { Subject($0.prefix) }
    faults = Checks.findings(from: target, to: before, namespace: namespace)
    scope = ChangeScope(of: Set(reverted), in: [target, before])
  }

  func isUnrelated(_ finding: Finding) -> Bool {
    !scope.includes(finding)
      && faults.contains { $0.severity == finding.severity && $0.isSameFault(as: finding) }
  }
}

extension RevertRequest {
  /// The revision that the request restores, and its namespace; nil if it has several or none.
  package var checkedScope: (revision: Revision, namespace: String?) {
    switch self {
    case .restore(let selection, let revision): return (revision, selection.namespace)
    case .undo(let changes):
      let namespaces = Set(
        RevertReader.requested(changes).map { ObjectReference(key: $0.event.key)?.namespace })
      let first = changes.first?.event.revision ?? 1
      return (first - 1, namespaces.count == 1 ? namespaces.first ?? nil : nil)
    }
  }
}
