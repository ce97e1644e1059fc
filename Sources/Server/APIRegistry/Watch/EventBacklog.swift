import Keyspace

/// The bounded queue of a follower's unread events, so that the apply thread parses nothing. Pure.
package struct EventBacklog: FollowerState {
  /// The bound beyond which the backlog is invalidated.
  package enum Limit: Sendable, Equatable {
    case events(Int)
    case bytes(Int)
  }

  /// The revision through which all events are acknowledged. Writes to other keys advance it.
  package private(set) var processedRevision: Revision
  package var limit: Limit
  /// Nil once events are lost.
  private var events: [Event]? = []
  /// The size of `events` if the limit is in bytes.
  private var bytes: Int = 0
  /// The revision through which each watch has delivered.
  private var progress: [Revision]
  /// The revision of the last `take`, until it is acknowledged.
  private var takenRevision: Revision?

  package init(prefixes: Int = 1, after revision: Revision, limit: Limit) {
    self.limit = limit
    progress = Array(repeating: revision, count: prefixes)
    processedRevision = revision
  }

  /// The revision through which all watches have delivered.
  package var receivedRevision: Revision { progress.min() ?? 0 }

  package mutating func apply(_ batch: [Event], upTo revision: Revision, prefix: Int) {
    progress[prefix] = max(progress[prefix], revision)
    guard let count = events?.count else { return }
    guard !batch.isEmpty else {
      if count == 0, takenRevision == nil { processedRevision = receivedRevision }
      return
    }
    switch limit {
    case .events(let maximum): if count + batch.count > maximum { invalidate() }
    case .bytes(let maximum):
      bytes += Self.size(of: batch)
      if bytes > maximum { invalidate() }
    }
    events? += batch
  }

  package mutating func invalidate() { events = nil }

  /// Removes and returns the events through `receivedRevision`, in order for each key, so that no
  /// transaction is split. Returns nil if events were lost.
  package mutating func take() -> [Event]? {
    guard let all = events, !all.isEmpty else { return events }
    let reached = receivedRevision
    let later = progress.count == 1 ? [] : all.filter { $0.revision > reached }
    (events, bytes, takenRevision) = (later, Self.size(of: later), reached)
    return later.isEmpty ? all : all.filter { $0.revision <= reached }
  }

  /// Advances `processedRevision` past the events that were taken.
  package mutating func acknowledge() {
    guard let taken = takenRevision else { return }
    processedRevision = events?.isEmpty == true ? receivedRevision : taken
    takenRevision = nil
  }

  private static func size(of events: [Event]) -> Int {
    events.reduce(0) { $0 + $1.key.bytes.count + $1.value.count + ($1.previous?.valueCount ?? 0) }
  }
}

/// A follower whose owner processes the events later, on its own thread.
package typealias EventInbox = StoreFollower<EventBacklog>

// Not generic, so that callers in other modules run specialized code.
extension StoreFollower<EventBacklog> {
  package var processedRevision: Revision { withState { $0.processedRevision } }

  package func take() -> [Event]? { withState { $0.take() } }
}
