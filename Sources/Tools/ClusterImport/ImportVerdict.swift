import ClusterChecks
import JSONDocument

/// The result of a rehearsal, which leads the report. Strings may hold text from the source.
public struct ImportVerdict: Sendable {
  private let findings: [Finding]
  private let gate: FindingGate

  public init(_ findings: [Finding], gate: FindingGate) {
    (self.findings, self.gate) = (findings, gate)
  }

  public var passed: Bool { !findings.contains(where: gate.fails) }

  private var name: String {
    let severities = findings.filter { !gate.accepts($0) }.map(\.severity)
    return severities.contains(.harm)
      ? "harmful" : severities.contains(.unknown) ? "unknown" : "harmless"
  }

  public var lines: [String] {
    let open = findings.filter { !gate.accepts($0) && [.harm, .unknown].contains($0.severity) }
    let title =
      switch name {
      case _ where !open.isEmpty && open.allSatisfy { $0.kind == .portExposed }:
        "the move exposes something that is closed now"
      case "harmful": "something works now and would not after the move"
      case "unknown": "something may stop working after the move"
      default: "the checks found no harm; they do not cover the flags and tasks below"
      }
    return ["Rehearsal: \(title)"]
      + findings.map {
        "  \($0.subject): \($0.message) (\(gate.accepts($0) ? "accepted" : $0.severity.rawValue), \($0.kind.rawValue))"
      }
  }

  /// Adds the fields that `check` has too.
  public func add(to report: inout JSONValue) {
    report["verdict"] = .string(name)
    report["passed"] = .bool(passed)
    report["findings"] = .array(findings.map(gate.json))
  }

  /// Names the subjects among the tasks, which scripts read.
  public func add(to report: inout ImportReport) {
    let open = findings.filter { $0.severity != .info && !gate.accepts($0) }
    report.add(
      .actions, "findings", Set(open.map(\.subject.description)).sorted(),
      "Resolve the rehearsal's findings about these objects before you stop the old cluster.")
  }
}
