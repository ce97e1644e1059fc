import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore

/// The findings that have one cause, from the first of them until all have stayed away.
public struct Incident: Sendable, Equatable {
  /// A point in a history.
  public struct Moment: Sendable, Hashable, Codable {
    public var revision: Revision
    /// Unix milliseconds.
    public var time: Int64

    var timestamp: Timestamp { Timestamp(milliseconds: time) }
  }

  /// The reason why its faults are no longer reported.
  public enum Ending: String, Sendable, CaseIterable {
    case healed
    /// Its object was deleted, scaled to zero or suspended.
    case deleted
    case accepted
  }

  /// Tells it from the others of one tracker, also while it is pending.
  struct Handle: Sendable, Hashable {
    var fault: Finding.Identity
    var sighting: Moment
  }

  /// The finding that explains the others.
  public let root: Finding
  /// All that it has had, each as it was first seen.
  public internal(set) var findings: [Finding]
  public internal(set) var start: Moment
  /// The moment at which it had lasted long enough to count; its first sighting until then.
  public internal(set) var opened: Moment
  /// The moment since which it has had no finding.
  public internal(set) var end: Moment?
  /// Set once it has closed, except by 0.6.0.
  public internal(set) var ending: Ending?
  /// It stays the same once the incident is posted. A worse effect is another incident.
  public internal(set) var urgency: Urgency
  /// Whether it has yet to last long enough, or ended before that.
  public internal(set) var isPending: Bool = false
  /// Whether it is pending because pods are starting.
  public internal(set) var awaitsPods: Bool = false
  /// Nil until a search has ended. It is not saved.
  public internal(set) var explanation: Explanation?
  /// The first revision of the change behind it.
  var cause: Revision?
  /// Whether it has come back after a recovery.
  var hasRelapsed: Bool = false
  /// Whether another incident of the same cause has joined it.
  var isMerged: Bool = false
  /// Whether its first message waits for the search.
  var isUnposted: Bool = false
  var search: SearchProgress = SearchProgress()
  let handle: Handle

  init(root: Finding, findings: [Finding], start: Moment, opened: Moment) {
    (self.root, self.findings, self.start, self.opened) = (root, findings, start, opened)
    (urgency, handle) = (Urgency(of: findings), Handle(fault: root.identity, sighting: start))
  }

  /// The root as the checks find it now. Its last form before an end may be a step of the repair.
  public var finding: Finding { end == nil ? search.finding ?? root : root }
  /// Whether its explanation is there, and no write has outdated it.
  public var isExplained: Bool { explanation != nil && search.time != nil }
  public var id: String { "\(root.subject)@\(opened.revision)" }
  /// Finds it in any tracker of the same history, whose own `id` may differ.
  public var reference: IncidentReference {
    IncidentReference(object: root.subject.key, revision: opened.revision)
  }
  /// The root's first.
  public var subjects: [Subject] {
    [root.subject] + Set(findings.map(\.subject)).subtracting([root.subject]).sorted()
  }

  /// - Parameter namespace: Nil for the whole cluster.
  func concerns(namespace: String?) -> Bool {
    subjects.contains { $0.namespace == namespace ?? $0.namespace }
  }

  /// The most urgent come first, then larger and newer incidents.
  public static func isWorse(_ left: Incident, than right: Incident) -> Bool {
    func rank(_ incident: Incident) -> (Int, Int, Int64, String) {
      let level = incident.end != nil ? 0 : incident.awaitsPods ? 1 : 2 + incident.urgency.level
      return (level, incident.findings.count, incident.start.time, incident.id)
    }
    return rank(left) > rank(right)
  }

  mutating func absorb(_ new: [Finding]) {
    let identities = Set(new.map(\.identity))
    findings = findings.filter { !identities.contains($0.identity) } + new
    urgency = max(urgency, Urgency(of: new))
  }
}

/// The state of the search for an incident's cause.
struct SearchProgress: Sendable, Equatable {
  /// Rises when a search in flight can no longer be trusted.
  var round: Int = 0
  /// The time of the history at which the last search of this round began.
  var time: Int64?
  /// The restarts by edits since the last result.
  var edits: Int = 0
  /// The root as the checks last found it. A saved one lacks what a search needs.
  var finding: Finding?
  /// Whether it was first seen in a state without the changes before it.
  var seeksStart: Bool = false
  /// Whether its end is only an upper bound.
  var seeksEnd: Bool = false
  /// The time at which its first message is posted without a cause.
  var deadline: Int64?

  mutating func restart() { (round, time) = (round + 1, nil) }
}

/// An object, and a revision at which it had an incident.
public struct IncidentReference: Sendable, Hashable, CustomStringConvertible {
  public var object: Key
  public var revision: Revision

  public var description: String { "\(object):\(revision)" }
}

extension IncidentReference {
  /// Reads a `description`, also with the punctuation that follows a link in a sentence.
  public init?(_ text: String) {
    guard let colon = text.lastIndex(of: ":"),
      let revision = Revision(text[colon...].dropFirst().prefix { !".,;)".contains($0) }),
      revision < 1 << 53, let subject = Subject(Key(String(text[..<colon])))
    else { return nil }
    self.init(object: subject.key, revision: revision)
  }
}
