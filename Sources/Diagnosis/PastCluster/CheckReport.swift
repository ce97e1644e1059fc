import ClusterChecks
import JSONDocument
import Keyspace
import LogHistory
import RecordedLog
import UserText

/// The result of `taffrail check`.
public struct CheckReport: Sendable {
  /// The most lines of a section in `lines`. The JSON form has no limit.
  private static let sectionLimit: Int = 50
  private static let quorumNote: String =
    "no quorum of servers responds and syncs its disks, so writes fail and this state may be "
    + "stale; run `taffrail status`"

  private let findings: [Finding]
  private let revision: Revision
  private let place: String
  private let hasHistory: Bool
  private let historyFlags: String
  private let gaps: [RecordingGap]?
  private let isStale: Bool
  private let lacksQuorum: Bool
  private let unreadableCause: String
  private let unobservedNodes: [String]
  private let gate: FindingGate

  /// - Parameters:
  ///   - namespace: Limits the subjects; nil for the whole cluster.
  ///   - lacksQuorum: Whether the state is that of a replica whose cluster has shown no quorum.
  public init(
    _ state: PastState, namespace: String?, gate: FindingGate = FindingGate(),
    lacksQuorum: Bool = false
  ) {
    self.lacksQuorum = lacksQuorum
    self.gate = gate
    let (namespace, read) = (namespace ?? state.namespace, state.coverage.namespaces.sorted())
    place =
      namespace.map { "namespace \($0)" }
      ?? (read.isEmpty ? "all namespaces" : "namespaces \(listed(read))")
    // The state alone may show a loss as a warning.
    let checked = state.checked
    unobservedNodes = checked.unobservedNodes
    let shown = Checks.findings(in: checked, namespace: namespace)
      .filter { !state.losses.contains(where: $0.isSameFault) }
    let needed = namespace.map { Checks.faults(ofServicesUsedBy: $0, in: checked) } ?? []
    findings = (shown + needed + state.losses).sorted(by: Finding.isOrdered)
    revision = state.revision
    unreadableCause =
      state.gaps != nil
      ? "they are not recorded"
      : state.failedLists.isEmpty ? "you may not read them" : "they could not be read"
    hasHistory = state.foreign == nil || state.gaps != nil
    (historyFlags, gaps, isStale) = (state.historyFlags, state.gaps, state.isStale)
  }

  /// The values of a plan's verdict.
  private var verdict: String {
    switch findings.first?.severity {
    case .harm: "harmful"
    case .unknown: "unknown"
    default: isStale || lacksQuorum ? "unknown" : "harmless"
    }
  }

  public var exitStatus: Int32 {
    isStale || lacksQuorum || findings.contains(where: gate.fails) ? 2 : 0
  }

  private var unreadable: [String] {
    findings.filter { $0.kind == .unreadable }.map(\.subject.resource).sorted()
  }

  /// The report for a terminal, with control characters escaped.
  public var lines: [String] {
    func lines(_ severity: Finding.Severity) -> [String] {
      findings.filter { $0.severity == severity && $0.kind != .unreadable && !gate.accepts($0) }
        .map { "\($0.subject): \($0.message) (\($0.kind.rawValue))" }
    }
    let sections: [(title: String, lines: [String])] = [
      ("No quorum", lacksQuorum ? [Self.quorumNote] : []),
      ("Broken", lines(.harm)), ("Possibly broken", lines(.unknown)), ("Warnings", lines(.warning)),
      ("Accepted", findings.filter(gate.accepts).map(\.acceptedLine)),
      (
        "Connections are not observed, and only guessed from settings, on these nodes",
        unobservedNodes.isEmpty ? [] : [listed(unobservedNodes)]
      ),
      ("Matches no finding", gate.unmatched(among: findings).map(\.flag)),
      (
        "Not checked, because " + unreadableCause,
        unreadable.isEmpty
          ? [] : [unreadable.map { $0.prefix { $0 != "." } }.joined(separator: ", ")]
      ),
    ]
    let body = sections.filter { !$0.lines.isEmpty }.flatMap { title, lines in
      let more = lines.count - Self.sectionLimit
      return ["\(title):"] + lines.prefix(Self.sectionLimit).map { "  " + TerminalText.escaped($0) }
        + (more > 0 ? ["  and \(more) more; -o json has all"] : []) + [""]
    }
    return body + [TerminalText.escaped(summary)]
  }

  private var summary: String {
    let accepted = findings.count(where: gate.accepts)
    let scope =
      (accepted == 0 ? "" : ", besides \(counted(accepted, "accepted finding"))")
      + " (\(place), revision \(revision))"
    let broken = findings.filter { $0.severity == .harm && !gate.accepts($0) }
    if let first = broken.first?.subject {
      let command = "taffrail why \(ShellWord.quoted(first.description))\(historyFlags)"
      return "Check: \(counted(broken.count, "fault"))\(scope)."
        + (hasHistory ? " For the cause, run: \(command)" : "")
    }
    if lacksQuorum { return "Check: a fault cannot be ruled out without a quorum\(scope)." }
    if isStale {
      return "Check: a fault cannot be ruled out, because that time is in a gap\(scope)."
    }
    if exitStatus != 0 { return "Check: a fault cannot be ruled out\(scope)." }
    return "Check: no fault found\(unreadable.isEmpty ? "" : " in what you may read")\(scope)."
  }

  public var json: JSONValue {
    var json: JSONValue = [
      "verdict": .string(verdict), "findings": .array(findings.map(gate.json)),
      "passed": .bool(exitStatus == 0),
      "unreadable": .array(unreadable.map(JSONValue.string)),
      "revision": .int(Int64(clamping: revision)),
    ]
    json["unmatchedAccepts"] = .array(
      gate.unmatched(among: findings).map { .string($0.description) })
    json["unobservedNodes"] = .array(unobservedNodes.map(JSONValue.string))
    if lacksQuorum { json["noQuorum"] = true }
    json["gaps"] = gaps.map { .array($0.map(\.json)) }
    return json
  }
}

extension Finding {
  /// Its line among the accepted findings of a report.
  package var acceptedLine: String {
    "\(subject): \(message) (\(severity.rawValue), \(kind.rawValue))"
  }
}

extension FindingGate.Acceptance {
  /// As it is passed to a command.
  package var flag: String { "--accept \(ShellWord.quoted(description))" }
}
