import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore

/// The findings that have one cause, from the first of them until all have stayed away.
public struct Incident: Sendable, Equatable {
  /// A point in a history.
  public struct Moment: Sendable, Equatable, Codable {
    public var revision: Revision
    /// Unix milliseconds.
    public var time: Int64

    var timestamp: Timestamp { Timestamp(milliseconds: time) }
  }

  /// The finding that explains the others.
  public internal(set) var root: Finding
  /// All that it has had, each as it was first seen.
  public internal(set) var findings: [Finding]
  public internal(set) var start: Moment
  /// The moment at which it had lasted long enough to count.
  public internal(set) var opened: Moment
  /// The moment since which it has had no finding.
  public internal(set) var end: Moment?
  /// The first revision of the change behind it.
  var cause: Revision?
  /// Whether it has come back after a recovery.
  var hasRelapsed: Bool = false

  public var id: String { "\(root.subject)@\(opened.revision)" }
  /// The root's first.
  public var subjects: [Subject] {
    [root.subject] + Set(findings.map(\.subject)).subtracting([root.subject]).sorted()
  }
  /// Whether clients are cut off.
  public var isOutage: Bool { Impact(of: findings) == .outage }

  /// Outages come first, then failures that a status shows, then larger and newer incidents.
  public static func isWorse(_ left: Incident, than right: Incident) -> Bool {
    func rank(_ incident: Incident) -> (Int, Int, Int64, String) {
      let level = incident.end != nil ? 0 : Impact(of: incident.findings).rawValue
      return (level, incident.findings.count, incident.start.time, incident.id)
    }
    return rank(left) > rank(right)
  }
}

/// The worst effect of some findings.
enum Impact: Int {
  /// Something fails once a pod is replaced.
  case risk = 1
  case failure
  /// Clients are cut off.
  case outage

  init(of findings: [Finding]) {
    let isOutage = findings.contains { $0.kind.has(.outage) && $0.severity == .harm }
    let isFailure = findings.contains {
      $0.isSymptom || $0.kind.has(.outage) || $0.kind.has(.repeatsStatus)
    }
    self = isOutage ? .outage : isFailure ? .failure : .risk
  }
}
