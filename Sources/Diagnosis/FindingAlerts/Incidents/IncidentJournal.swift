import ChildProcesses
import ClusterChecks
import Foundation
import KubernetesCore
import LogTools

/// The state of the alerts that survives a restart.
public struct IncidentJournal: Sendable, Equatable, Codable {
  /// The name of the file in a recording that the page reads.
  public static let fileName: String = "incidents.json"
  private static let currentVersion: Int = 1
  private static let maximumBytes: Int = 32 << 20

  var version: Int = Self.currentVersion
  /// The namespaces that it is about.
  var scope: String = ""
  /// The UID of the cluster's `kube-system`, once it could be read.
  var cluster: String?
  /// The moment up to which all changes were judged.
  var position: Incident.Moment?
  var open: [Incident] = []
  var closed: [Incident] = []
  /// The request bodies that the webhook has yet to accept, oldest first.
  var unsent: [String] = []
  /// The number of dropped messages of which the webhook has had no notice.
  var missed: Int?
  /// Set from the message of an interruption until that of its end.
  var interrupted: Bool?
  var alertmanager: AlertmanagerLedger?

  public init() {}

  /// Reads a missing file as an empty journal.
  public init(path: String) throws {
    var status = stat()
    guard stat(path, &status) == 0 else { return }
    guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= Self.maximumBytes,
      let text = try AtomicFile.read(path, lossy: true),
      let stored = try? JSONDecoder().decode(Self.self, from: Data(text.utf8)),
      stored.version == Self.currentVersion, stored.hasValidTimes,
      stored.alertmanager?.hasValidTimes != false,
      (0..<1 << 47).contains(stored.missed ?? 0)
    else {
      throw LogToolError(
        "\(path) is not a state file of this release; move it away, or pass another with --state")
    }
    self = stored
  }

  private var hasValidTimes: Bool {
    ((open + closed).flatMap { [$0.start, $0.opened, $0.end] } + [position]).allSatisfy {
      (0..<1 << 47).contains($0?.time ?? 0)
    }
  }

  func write(to path: String) throws {
    try AtomicFile.write(bytes: Array(JSONEncoder().encode(self)), to: path, mode: 0o600)
  }

  /// Returns the incidents of a namespace as they were at an earlier moment.
  public func rewound(to moment: LogMoment, namespace: String?) -> IncidentJournal {
    var past = IncidentJournal()
    past.position = Incident.Moment(
      revision: moment.revision,
      time: Int64(clamping: moment.timeMilliseconds ?? moment.oldestMilliseconds ?? 0))
    for var incident in closed + open
    where incident.start.revision <= moment.revision && incident.concerns(namespace: namespace) {
      if incident.end?.revision ?? .max > moment.revision {
        (incident.end, incident.ending) = (nil, nil)
      }
      if incident.end == nil { past.open.append(incident) } else { past.closed.append(incident) }
    }
    return past
  }
}

extension Incident: Codable {
  private struct StoredFinding: Codable {
    var severity: String
    var type: String
    var resource: String
    var namespace: String
    var name: String
    var count: Int
    var aspect: String
    var message: String
    /// The resources without which its absence proves nothing.
    var reads: [String]?
    var down: Bool?

    init(_ finding: Finding) {
      (severity, type, count) = (finding.severity.rawValue, finding.kind.rawValue, finding.count)
      (resource, namespace) = (finding.subject.resource, finding.subject.namespace)
      (name, aspect, message) = (finding.subject.name, finding.aspect, finding.disclosed.message)
      reads = Set(finding.reads.map(\.resource)).sorted()
      down = finding.isDown ? true : nil
    }

    var finding: Finding {
      var finding = Finding(
        Finding.Severity(rawValue: severity) ?? .harm,
        Finding.Kind(rawValue: type) ?? .statusFailed,
        Subject(resource: resource, namespace: namespace, name: name), count: count,
        aspect: aspect, message)
      finding.reads = (reads ?? []).map { Subject(resource: $0, namespace: "", name: "") }
      finding.isDown = down == true
      return finding
    }
  }

  private struct Stored: Codable {
    var root: StoredFinding
    var findings: [StoredFinding]
    var start: Moment
    var opened: Moment
    var end: Moment?
    var cause: UInt64?
    var relapsed: Bool
    var ending: String?
    /// Absent if it is that of the findings.
    var urgency: String?
    var unposted: Bool?
  }

  public init(from decoder: any Decoder) throws {
    let stored = try Stored(from: decoder)
    self.init(
      root: stored.root.finding, findings: stored.findings.map(\.finding), start: stored.start,
      opened: stored.opened)
    (end, cause, hasRelapsed) = (stored.end, stored.cause, stored.relapsed)
    (ending, isUnposted) = (stored.ending.flatMap(Ending.init), stored.unposted == true)
    urgency = stored.urgency.flatMap(Urgency.init(rawValue:)) ?? urgency
  }

  public func encode(to encoder: any Encoder) throws {
    try Stored(
      root: StoredFinding(root), findings: findings.map(StoredFinding.init), start: start,
      opened: opened, end: end, cause: cause, relapsed: hasRelapsed, ending: ending?.rawValue,
      urgency: urgency == Urgency(of: findings) ? nil : urgency.rawValue,
      unposted: isUnposted ? true : nil
    ).encode(to: encoder)
  }
}
