import Keyspace
import LogHistory
import StoreHistory

extension LogSource {
  /// Returns the next writes with their values, and the revision up to which they are complete.
  ///
  /// A recording saves reading and comparing the previous versions, which is most of the work.
  package func nextWrites(after start: Revision, through last: Revision) async throws
    -> (events: [LoggedEvent], through: Revision)
  {
    guard let recording else {
      var query = ChangeQuery(after: start, through: last, includesValues: true)
      query.filter.includesLeaseRenewals = false
      let page = try await changes(query)
      return (page.changes.map(\.event), page.next.map { $0 - 1 } ?? last)
    }
    guard start < last else { return ([], last) }
    let end = min(last, start + 250)
    let stored = try await recording.stored.events(in: start + 1...end).filter { !$0.isInternal }
    var events = try await recording.session.completed(stored).compactMap(\.self)
    for (index, event) in events.enumerated() where event.key.resourceName == "secrets" {
      // The query redacts them.
      guard let change = try await lastChange(of: event.key, notAfter: event.revision) else {
        throw LogToolError("revision \(event.revision) is compacted", kind: .compacted)
      }
      events[index] = change.event
    }
    return (events, end)
  }
}
