import EventStore
import Keyspace
import LogHistory
import LogTools
import RecordedLog
import StoreHistory

/// The state with which a recorder continues: its saved progress, and the writes after it.
struct Resumption: Sendable {
  private static let pageSize: Int = 4_096

  var progress: RecordingProgress
  /// Has the writes whose audit events may still come.
  var matcher: AuditMatcher?
  /// Whether several namespaces are recorded, each with positions of its own.
  private let isPartitioned: Bool

  init(_ directory: RecordingDirectory, isAudited: Bool, isPartitioned: Bool) async throws {
    self.isPartitioned = isPartitioned
    let session = RecordingSession(
      try await ReplicaHistory(directory.replica).openHistory(), start: 0)
    let newest = session.newestRevision
    let lastWrite = try await session.events(at: newest).first?.timeMilliseconds ?? 0
    matcher = isAudited ? AuditMatcher() : nil
    progress = RecordingProgress()
    (progress.revision, progress.seenThrough) = (newest, lastWrite)
    // A copy of a running recorder's directory may have a newer file than its log.
    if let saved = directory.files.readProgress(), saved.revision <= newest { progress = saved }
    var position = progress.revision
    if isAudited {
      let since = lastWrite - min(lastWrite, AuditMatcher.lifetimeMilliseconds)
      position = min(position, try await session.revision(atMilliseconds: since) ?? 0)
    }
    while position < newest {
      let events = try await session.headers(
        EventScan(revisions: (position + 1)...newest, limit: Self.pageSize))
      for event in events { add(event) }
      position = events.last?.revision ?? newest
    }
  }

  private mutating func add(_ event: LoggedEvent) {
    guard let evidence = event.evidence, let object = ObjectReference(key: event.key)
    else { return }
    if event.revision > progress.revision {
      // A list that may be unfinished leaves no position.
      let isFromWatch = evidence.sighting == .watched || evidence.sighting == .late
      let feed = Feed.name(of: object.resource, partition: isPartitioned ? object.namespace : nil)
      progress.positions[feed] = isFromWatch ? evidence.sourceVersion : nil
    }
    guard evidence.sighting == .watched else { return }
    progress.seenThrough = max(progress.seenThrough, event.timeMilliseconds)
    let verb = event.isDeletion || event.isEviction ? "delete" : event.provenance.verb
    matcher?.add(
      AuditMatcher.Write(
        key: event.key, revision: event.revision, time: event.timeMilliseconds, verb: verb,
        subresource: event.provenance.subresource, evidence: evidence), now: unixTime())
  }
}
