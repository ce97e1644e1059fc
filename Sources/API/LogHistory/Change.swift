import Keyspace

/// An event with the version that it replaced.
public struct Change: Sendable, Hashable {
  public var event: LoggedEvent
  /// Nil if the key was absent, the version is compacted, or values were not requested.
  public var previous: LoggedEvent?
  /// The changed fields in a few words. Contains users' text; escape it for terminals.
  public var summary: String
  /// Derived from the values, and kept without them.
  package var helm: HelmMarker?
  /// Of the version that an external write stored or removed, and then of the previous one if those
  /// differ.
  package var marks: [ObjectMarks] = []
  /// Whether an external write is an operator's report, autoscaling, or a node that comes or goes.
  public var isRoutine: Bool = false

  public init(event: LoggedEvent, previous: LoggedEvent?) {
    let previous = previous?.markingValues(changedBy: event)
    let (old, new) = (previous?.object, event.object)
    var summary = ChangeSummary.text(from: old, to: new)
    var event = event
    event.isEviction = Eviction.isStarted(by: event, old: old)
    if let reason = event.unreadableReason {
      summary = "unreadable: \(reason)"
    } else if let eviction = Eviction.summary(of: event, old: old) {
      summary = eviction
    } else if event.kind == .delete {
      summary = "removed"
    } else if previous?.unreadableReason != nil {
      summary = "written; the previous version is unreadable"
    } else if previous == nil, event.previousRevision > 0 {
      summary = "written; the previous version is compacted"
    }
    self.init(event: event, previous: previous, summary: summary)
    helm = HelmMarker(key: event.key, object: new ?? old)
    guard event.isExternal else { return }
    isRoutine = RoutineWrites.contains(event, old: old, new: new)
    marks = [new, old].compactMap { $0.map(ObjectMarks.init(of:)) }
    if marks.count == 2, marks[0] == marks[1] { marks.removeLast() }
  }

  init(event: LoggedEvent, previous: LoggedEvent?, summary: String) {
    self.event = event
    self.previous = previous
    self.summary = summary
  }

  /// The summary for a reader outside the cluster. It names no field of a change without values.
  public var harmlessSummary: String {
    guard event.kind == .put else { return "removed" }
    let old = previous?.object
    guard let new = event.object, old != nil || event.previousRevision == 0 else {
      return "written"
    }
    return ChangeSummary.text(from: old, to: new, disclosure: .harmless)
  }

  package var withoutValues: Change {
    var change = self
    change.event.value = []
    change.event.redactedValues = [:]
    change.previous = nil
    return change
  }
}

/// A request for the changes in `after + 1...through`.
public struct ChangeQuery: Sendable {
  public static let maximumLimit: Int = 1_000

  public var filter: LogFilter
  /// 0 starts at the oldest retained event.
  public var after: Revision
  public var through: Revision
  public var newestFirst: Bool
  /// The page size. A page ends with a whole transaction, so it can be slightly larger.
  public var limit: Int
  /// Whether changes carry the object and its previous version.
  public var includesValues: Bool
  /// Limits the query to the last `versionsPerKey` writes of each of these keys, newest first. The
  /// filter applies afterwards, but the external writes of a named key are sought among its last
  /// `maximumLimit`. Earlier servers ignore it, and so do counts.
  public var selection: KeySelection?
  public var versionsPerKey: Int = 1

  public init(
    _ filter: LogFilter = LogFilter(), after: Revision = 0, through: Revision = .max,
    newestFirst: Bool = false, limit: Int = 500, includesValues: Bool = false
  ) {
    self.filter = filter
    self.after = after
    self.through = through
    self.newestFirst = newestFirst
    self.limit = limit
    self.includesValues = includesValues
  }

  /// Continues at the `next` revision of a page.
  public mutating func resume(at next: Revision) {
    if newestFirst { through = next } else { after = max(next, 1) - 1 }
  }
}

public struct ChangePage: Sendable {
  public var changes: [Change]
  /// The query's upper bound, limited to the newest revision.
  public var through: Revision
  /// The first revision of the next page; nil on the last page.
  public var next: Revision?
}
