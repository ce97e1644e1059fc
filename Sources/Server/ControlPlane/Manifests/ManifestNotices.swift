import KubernetesCore

/// The lasting warnings about one file, and which of them are due as Events. Pure.
///
/// A warning is reported once two passes in a row have it: the file may be half written, precede
/// its namespace or CRD, or be about to change on this server too.
struct ManifestNotices: Sendable {
  enum Reason: String, Sendable, CaseIterable {
    case failed = "ApplyManifestFailed"
    case superseded = "ManifestSuperseded"
    case conflict = "ManifestConflict"
    case hookSkipped = "ManifestHookSkipped"
    case textIgnored = "ManifestTextIgnored"
    case objectKept = "ManifestObjectKept"
  }

  private static let maximumNames: Int = 10

  private var previous: Set<Reason> = []
  private var reported: [Reason: String] = [:]

  /// Whether a warning awaits its second pass.
  var isUnconfirmed: Bool { previous.count > reported.count }

  /// Takes the warnings of a pass, and returns those to report.
  ///
  /// - Parameter reminds: Whether to repeat unchanged warnings, before their Events expire.
  mutating func update(_ warnings: [Reason: String], reminds: Bool) -> [(Reason, String)] {
    let confirmed = warnings.filter { previous.contains($0.key) }
    defer { (previous, reported) = (Set(warnings.keys), confirmed) }
    return Reason.allCases.compactMap { reason in
      confirmed[reason].flatMap { reminds || $0 != reported[reason] ? (reason, $0) : nil }
    }
  }

  /// Joins the first names, and counts the others.
  static func list(_ names: [some CustomStringConvertible]) -> String {
    names.prefix(maximumNames).map(\.description).joined(separator: ", ")
      + (names.count > maximumNames ? " and \(names.count - maximumNames) more" : "")
  }
}
