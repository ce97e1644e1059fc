import JSONDocument
import KubernetesCore

/// Decides which findings fail: those at or above a threshold that are not accepted. Pure.
public struct FindingGate: Sendable {
  /// The least severity that fails.
  public enum Threshold: String, Sendable, CaseIterable {
    case warning, unknown, harm, never
  }

  /// Selects intended findings by type, by object or by both.
  public struct Acceptance: Sendable, Hashable, CustomStringConvertible {
    private let type: String?
    /// As a report prints it, such as `services/shop/web`. The resource may have its group.
    private let object: String?

    /// Reads `TYPE`, `OBJECT` or `TYPE:OBJECT`. An object has a slash, and may have colons.
    public init?(_ text: String) {
      let word = text.prefix { $0 != ":" && $0 != "/" }
      let rest = text[word.endIndex...]
      let head = Finding.Kind(spelling: String(word))?.rawValue ?? String(word)
      guard !head.isEmpty, rest.count != 1 else { return nil }
      (type, object) =
        switch rest.first {
        case nil: (head, nil)
        case ":": (head, String(rest.dropFirst().drop(while: \.isWhitespace)))
        default: (nil, text)
        }
    }

    public var description: String { [type, object].compactMap(\.self).joined(separator: ":") }

    /// Whether it names no type, or one that exists.
    public var hasKnownType: Bool { type.map { Finding.Kind(rawValue: $0) != nil } ?? true }

    func matches(_ finding: Finding) -> Bool {
      // `why` prints a missing object in place of the workload that needs it.
      let names = [finding.subject, type == nil ? nil : finding.missing?.object]
      return (type == nil || type == finding.kind.rawValue)
        && (object == nil || names.contains { $0.map(self.names) == true })
    }

    /// Whether only the spelling of its resource or a missing namespace keeps it from matching.
    fileprivate func resembles(_ finding: Finding) -> Bool {
      let (subject, rest) = (finding.subject, Array(parts.dropFirst()))
      let isOtherResource = BuiltInResources.all.contains {
        $0.groupResource != subject.resource
          && Subject(resource: $0.groupResource, namespace: "", name: "").description == parts.first
      }
      return (type == nil || type == finding.kind.rawValue) && !isOtherResource
        && [[subject.name], [subject.namespace, subject.name]].contains(rest)
    }

    /// Without the empty namespace of a cluster-scoped object.
    private var parts: [String] { (object ?? "").split(separator: "/").map(String.init) }

    private func names(_ subject: Subject) -> Bool {
      let printed = subject.description.split(separator: "/").map(String.init)
      return parts == printed || parts == [subject.resource] + printed.dropFirst()
    }
  }

  public let threshold: Threshold
  /// Those for this run, each of which is expected to match a finding.
  public let acceptances: [Acceptance]
  /// Those that a team keeps in a file.
  private let standing: [Acceptance]

  public init(
    threshold: Threshold = .unknown, acceptances: [Acceptance] = [], standing: [Acceptance] = []
  ) {
    self.threshold = threshold
    self.acceptances = acceptances
    self.standing = standing
  }

  /// Returns a gate with the same acceptances and another threshold.
  package func failing(from threshold: Threshold) -> FindingGate {
    FindingGate(threshold: threshold, acceptances: acceptances, standing: standing)
  }

  public func accepts(_ finding: Finding) -> Bool {
    finding.isAccepted || (acceptances + standing).contains { $0.matches(finding) }
  }

  public func fails(on finding: Finding) -> Bool {
    fails(on: finding.severity) && !accepts(finding)
  }

  public func fails(on severity: Finding.Severity) -> Bool {
    switch threshold {
    case .warning: severity != .info
    case .unknown: severity == .harm || severity == .unknown
    case .harm: severity == .harm
    case .never: false
    }
  }

  /// Returns a finding's JSON form, with whether it is accepted.
  package func json(of finding: Finding) -> JSONValue {
    var json = finding.json
    json["accepted"] = .bool(accepts(finding))
    return json
  }

  /// Returns the acceptances that match none of `findings`. A standing one is expected to match none
  /// at times, and counts only if it seems to misspell a finding that is not accepted.
  public func unmatched(among findings: [Finding]) -> [Acceptance] {
    let open = findings.filter { !accepts($0) }
    return (acceptances + standing.filter { open.contains(where: $0.resembles) })
      .filter { !findings.contains(where: $0.matches) }
  }
}
