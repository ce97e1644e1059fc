import Keyspace
import LogHistory

extension LogSource {
  /// Returns the runs of people and outside tools that made a change that `query` matches.
  ///
  /// The query selects sets and never cuts one: a set also has the changes of its run that lie
  /// outside the query's range or filter, as far as the caller may see them. The order is by first
  /// revision, reversed by `newestFirst`. `limit` is only the size of the pages that are read.
  public func changeSets(_ query: ChangeQuery) async throws -> [ChangeSet] {
    try await changeSets(query, last: .max)
  }

  /// Returns only the `count` most recent sets, and stops reading when it has them.
  public func changeSets(_ query: ChangeQuery, last count: Int) async throws -> [ChangeSet] {
    var search = query
    search.filter.isExternalOnly = true
    search.filter.includesLeaseRenewals = false
    (search.newestFirst, search.includesValues) = (true, false)
    var found: [Revision: ChangeSet] = [:]
    var matches: [Change] = []
    var batchSize = count
    let ownership = Ownership(in: self)
    func groupMatches() async throws {
      for set in try await self.sets(containing: matches.reversed(), ownership) {
        found[set.firstRevision] = set
      }
      matches = []
    }
    try await forEachPage(search) { changes in
      matches += changes
      guard matches.count >= batchSize else { return true }
      batchSize = 2 * matches.count
      try await groupMatches()
      return found.count < count
    }
    try await groupMatches()
    var sets = Array(found.values.sorted { $0.firstRevision < $1.firstRevision }.suffix(count))
    if query.includesValues { sets = try await withValues(sets) }
    return query.newestFirst ? sets.reversed() : sets
  }

  /// Returns the set that contains `revision`, with values and previous values.
  ///
  /// - Throws: `notFound` if the caller sees no such revision; `invalid` if it is not external.
  public func changeSet(containing revision: Revision) async throws -> ChangeSet {
    let transaction = try await changes(at: revision)
    let query = ChangeQuery(after: max(revision, 1) - 1, through: revision, includesValues: true)
    if let set = try await changeSets(query).first { return set }
    let write = transaction.first.map { " (\($0.event.objectName) by \($0.event.who))" } ?? ""
    throw LogToolError(
      "revision \(revision)\(write) is not a change by a person or an outside tool; "
        + "`taffrail log changes` lists those, and `taffrail why` finds the one behind a write",
      kind: .invalid)
  }

  /// Returns the writes of the run that made an external change; nil if the run is very long.
  ///
  /// Unlike `changeSet(containing:)`, it reads only the revisions next to the run, and so misses what
  /// the run writes after a pause of hundreds of other writes. Only owners wait that long, for hooks,
  /// and their state shows how far a run reaches.
  package func run(containing change: Change, _ ownership: Ownership) async throws -> [Change]? {
    let (revision, margin): (Revision, Revision) = (change.event.revision, 500)
    var filter = LogFilter(externalWritesOf: [change])
    if restrictedNamespace != nil {
      filter.namespace = ObjectReference(key: change.event.key)?.namespace
    }
    let retained = try await moment(.latest).retained
    let oldest = retained.lowerBound
    for reach in [margin, 8 * margin, 64 * margin] {
      let first = max(revision - min(revision, reach), oldest == 1 ? 1 : oldest + 1)
      if first > oldest + 1, try await ownership.continues(change, at: first) { continue }
      if revision + reach < retained.upperBound,
        try await ownership.continues(change, at: revision + reach)
      {
        continue
      }
      let context = try await read(filter, in: first..<max(first, revision + reach))
      let set = try await ownership.sets(of: context, containing: [revision]).first
      guard let set else { return [change] }
      if set.lastRevision - set.firstRevision <= reach / 2 { return set.changes }
      // No caller examines more creations, so reading on would only add the cost of other writes.
      if set.changes.count(where: { $0.event.previousRevision == 0 }) > 100 { return nil }
    }
    return nil
  }

  /// Groups `matches`, which are in revision order, with the other writes of their users.
  private func sets(containing matches: [Change], _ ownership: Ownership) async throws
    -> [ChangeSet]
  {
    var result: [ChangeSet] = []
    var rest = matches[...]
    // The history between distant matches is not read.
    while let first = rest.first {
      var time = first.event.timeMilliseconds
      let nearby = rest.prefix { change in
        defer { time = change.event.timeMilliseconds }
        return change.event.timeMilliseconds <= time + 2 * ChangeGrouper.horizonMilliseconds
      }
      result += try await sets(containingNearby: Array(nearby), ownership)
      rest = rest.dropFirst(nearby.count)
    }
    return result
  }

  /// Widens the range that is read until it extends a horizon beyond every selected set.
  private func sets(containingNearby matches: [Change], _ ownership: Ownership) async throws
    -> [ChangeSet]
  {
    let revisions = Set(matches.map(\.event.revision))
    let filter = LogFilter(externalWritesOf: matches)
    var context: [Change] = []
    var loaded: Range<Revision>?
    var selected: [ChangeSet] = []
    while true {
      let needed = try await horizon(around: loaded == nil ? matches : selected.flatMap(\.changes))
      if let known = loaded {
        let wider =
          min(needed.lowerBound, known.lowerBound)..<max(needed.upperBound, known.upperBound)
        if wider == known { return selected }
        context.insert(
          contentsOf: try await read(filter, in: wider.lowerBound..<known.lowerBound), at: 0)
        context += try await read(filter, in: known.upperBound..<wider.upperBound)
        loaded = wider
      } else {
        context = try await read(filter, in: needed)
        // A source that is limited to one namespace reads another only where a query names it.
        let present = Set(context.map(\.event.revision))
        context += matches.filter { !present.contains($0.event.revision) }
        context.sort { $0.event.revision < $1.event.revision }
        loaded = needed
      }
      selected = try await ownership.sets(of: context, containing: revisions)
    }
  }

  /// The revisions from one horizon before the first of `changes` to one after the last. The upper
  /// bound is open if that time has not come yet, so that new writes do not widen it again.
  private func horizon(around changes: [Change]) async throws -> Range<Revision> {
    let margin = ChangeGrouper.horizonMilliseconds
    let times = changes.map(\.event.timeMilliseconds)
    let revisions = changes.map(\.event.revision)
    let start = try await moment(at: max(times.min() ?? 0, margin) - margin)?.revision ?? 0
    let end = try await moment(at: (times.max() ?? 0) + margin)
    let next = end.flatMap { $0.revision < $0.retained.upperBound ? $0.revision + 1 : nil } ?? .max
    return min(start + 1, revisions.min() ?? 1)..<max(next, (revisions.max() ?? 0) + 1, start + 1)
  }

  /// Returns nil for a time before the retained history.
  private func moment(at time: UInt64) async throws -> LogMoment? {
    do {
      return try await moment(.time(time))
    } catch let error as LogToolError where error.kind == .compacted {
      return nil
    }
  }

  private func read(_ filter: LogFilter, in range: Range<Revision>, includesValues: Bool = false)
    async throws -> [Change]
  {
    guard !range.isEmpty else { return [] }
    var all: [Change] = []
    try await forEachPage(
      ChangeQuery(
        filter, after: range.lowerBound - 1,
        through: range.upperBound == .max ? .max : range.upperBound - 1,
        limit: ChangeQuery.maximumLimit, includesValues: includesValues)
    ) { page in
      for var change in page {
        let event = change.event
        // Earlier servers send no Helm markers.
        if change.helm == nil, !includesValues, HelmMarker.isRecord(event.key) {
          change.helm = try await changes(at: event.revision).first { $0.event.key == event.key }?
            .helm
        }
        all.append(change)
      }
      return true
    }
    return all
  }

  private func withValues(_ sets: [ChangeSet]) async throws -> [ChangeSet] {
    guard let first = sets.first?.firstRevision, let last = sets.map(\.lastRevision).max() else {
      return []
    }
    let loaded = try await read(
      LogFilter(externalWritesOf: sets.flatMap(\.changes)), in: first..<(last + 1),
      includesValues: true)
    var versions = Dictionary(loaded.map { ($0.event.version, $0) }) { first, _ in first }
    var sets = sets
    for index in sets.indices {
      for (offset, change) in sets[index].changes.enumerated() {
        let version = change.event.version
        if versions[version] == nil {
          versions[version] = try await lastChange(of: version.key, notAfter: version.revision)
        }
        guard let complete = versions[version] else {
          throw LogToolError("revision \(version.revision) has been compacted", kind: .compacted)
        }
        sets[index].changes[offset] = complete
      }
    }
    return sets
  }
}

extension LogFilter {
  /// Selects the external writes of the users who made `changes`.
  fileprivate init(externalWritesOf changes: [Change]) {
    self.init()
    isExternalOnly = true
    includesLeaseRenewals = false
    includesRoutine = changes.contains(where: \.isRoutine)
    let users = Set(changes.map(\.event.provenance.user))
    writers = users.count <= Self.maximumWriters ? users : nil
  }
}
