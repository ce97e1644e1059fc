import ClusterFork
import JSONDocument

/// The writes of a change in a fork, and the findings that follow from them.
///
/// A fault that the cluster had before the change is no consequence of it.
public struct Consequences: Sendable {
  public enum Verdict: String, Sendable {
    case harmless, harmful
    /// No harm was found, but the fork lacks something that the verdict depends on.
    case unknown
  }

  /// The most severe first.
  public let findings: [Finding]
  public let writes: [PlannedWrite]
  public let notSimulated: [String]
  /// The storage names of the resources that the caller may not list.
  public let unreadable: [String]
  /// Those of them that a permission would make readable.
  let forbidden: [String]

  public init(_ outcome: ForkOutcome) {
    let changes = ChangedObjects(outcome)
    let observed: [Finding] = [
      WorkloadFindings(changes).findings, changes.storageFindings,
      changes.denialFindings, changes.deletionFindings, changes.visibilityFindings,
      changes.versionFindings,
    ].flatMap(\.self)
    findings = (observed + changes.checkFindings(besides: observed)).map { finding in
      var finding = finding
      let key = finding.subject.key
      finding.accept(byAnnotationOf: outcome.after.object(key) ?? outcome.before.object(key))
      return finding
    }.sorted(by: Finding.isOrdered)
    writes = changes.plannedWrites
    notSimulated = outcome.notSimulated
    unreadable = outcome.unreadable
    forbidden = unreadable.filter { !outcome.failedLists.contains($0) }
  }

  public var verdict: Verdict {
    switch findings.first?.severity {
    case .harm: .harmful
    case .unknown: .unknown
    default: .harmless
    }
  }

  /// Whether something breaks or is lost, or the fork cannot rule that out.
  public var isHarmful: Bool { verdict != .harmless }

  public var json: JSONValue {
    [
      "verdict": .string(verdict.rawValue), "findings": .array(findings.map(\.json)),
      "writes": .array(writes.map(\.json)),
      "notSimulated": .array(notSimulated.map(JSONValue.string)),
      "unreadable": .array(unreadable.map(JSONValue.string)),
    ]
  }
}
