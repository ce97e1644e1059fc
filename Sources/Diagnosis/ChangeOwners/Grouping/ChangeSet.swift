import Keyspace
import LogHistory

/// The writes of one run of a client, such as `kubectl apply` or `helm upgrade`.
public struct ChangeSet: Sendable, Hashable {
  private static let summarizedObjects: Int = 3

  /// Oldest first, and never empty.
  public var changes: [Change]
  /// Identifies the set.
  public var firstRevision: Revision
  public var lastRevision: Revision
  /// The time of the first write.
  public var timeMilliseconds: UInt64
  public var who: String
  /// Such as `kubectl apply` or `helm upgrade web`; only the client's name if the log has no more.
  public var command: String
  /// The last status of the Helm release that the run wrote; nil for other runs.
  public var releaseStatus: String?
  /// The command and its changes in one line. Contains users' text; escape it for terminals.
  public var summary: String
  /// The owner that made the run, or the first from which it drifted.
  public var origin: Origin?

  /// Fails if `changes` is empty.
  public init?(
    changes: [Change], command: String, releaseStatus: String? = nil, origin: Origin? = nil
  ) {
    guard let first = changes.first?.event, let last = changes.last?.event else { return nil }
    self.changes = changes
    self.command = command
    self.releaseStatus = releaseStatus
    firstRevision = first.revision
    lastRevision = last.revision
    timeMilliseconds = first.timeMilliseconds
    self.origin = origin
    who = (changes.first { !$0.event.hasUnknownAuthor }?.event ?? first).who
    summary = ""
    summary = [title, objectSummary()].filter { !$0.isEmpty }.joined(separator: ": ")
  }

  /// The command, with the status of a Helm run that has not succeeded.
  public var title: String {
    guard let releaseStatus, releaseStatus == "failed" || releaseStatus.hasPrefix("pending") else {
      return command
    }
    return "\(command) (\(releaseStatus == "failed" ? "failed" : "pending"))"
  }

  /// Describes the first few objects and counts the others.
  ///
  /// - Parameter isPreferred: Selects the changes whose objects come first.
  public func objectSummary(preferring isPreferred: (Change) -> Bool = { _ in false }) -> String {
    let all = principalChanges
    guard !all.isEmpty else { return "no object changed" }
    // A new image says more than the new chart version in the labels of every object.
    let ordered = all.enumerated().map { offset, change in
      (rank: (isPreferred(change) ? 0 : 2) + (change.isMetadataOnly ? 1 : 0), offset: offset)
    }.sorted { ($0.rank, $0.offset) < ($1.rank, $1.offset) }
    var parts = ordered.prefix(Self.summarizedObjects).map {
      "\(all[$0.offset].event.objectName) \(all[$0.offset].summary)"
    }
    if all.count > parts.count { parts.append("+\(all.count - parts.count) more") }
    return parts.joined(separator: "; ")
  }

  /// One change per object: its deletion or creation if the run has one, or else its last change.
  /// Leaves out a Helm run's release records, and the objects that the server adds to a request's
  /// transaction, such as a Service's IPAddress or a quota's usage.
  var principalChanges: [Change] {
    var revision: Revision = 0
    var result: [Change] = []
    var indices: [Key: Int] = [:]
    for change in changes {
      let event = change.event
      defer { revision = event.revision }
      if event.revision == revision || releaseStatus != nil && change.helm?.record != nil {
        continue
      }
      guard let index = indices[event.key] else {
        indices[event.key] = result.count
        result.append(change)
        continue
      }
      if !event.isDeletion, change.summary == "touched" { continue }
      if result[index].event.previousRevision > 0 || event.isDeletion { result[index] = change }
    }
    return result
  }
}

extension Change {
  /// `ChangeSummary` puts labels and annotations after every field of the spec.
  fileprivate var isMetadataOnly: Bool {
    ["metadata.", "-metadata.", "touched"].contains(where: summary.hasPrefix)
  }
}
