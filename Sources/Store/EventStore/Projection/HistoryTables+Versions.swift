import Keyspace

extension HistoryTables {
  /// So many runs of about the same length become one.
  private static let mergedRuns = 8

  func runs() throws(ProjectionError) -> [(run: Int64, count: Int64)] {
    let statement = try statement(.runs)
    defer { statement.reset() }
    var runs: [(Int64, Int64)] = []
    while try statement.step() { runs.append((statement.integer(0), statement.integer(1))) }
    return runs
  }

  /// The versions of `start` and later keys, of some runs or, where none are given, of all.
  func versions(
    from start: Key, in runs: [Int64] = []
  ) throws(ProjectionError) -> [VersionCursor] {
    var cursors: [VersionCursor] = []
    for run in runs.isEmpty ? try self.runs().map(\.run) : runs {
      if let cursor = try VersionCursor(self, run: run, from: start) { cursors.append(cursor) }
    }
    return cursors
  }

  /// The last event before `bound` that changed `key`.
  func newest(
    of key: Key, before bound: Int64
  ) throws(ProjectionError) -> (id: Int64, kind: Event.Kind)? {
    var newest: (id: Int64, kind: Event.Kind)?
    let statement = try statement(.versionsUpTo)
    for (run, _) in try runs() {
      defer { statement.reset() }
      statement.bind(1, run)
      statement.bind(2, key.bytes)
      statement.bind(3, bound - 1)
      guard try statement.step() else { continue }
      var version = VersionChunk()
      version.read(try statement.opened(2))
      while try version.next() {
        let order = version.key.order(to: key)
        if order > 0 || order == 0 && version.id >= bound { break }
        if order == 0, version.id > newest?.id ?? -1 { newest = (version.id, version.kind) }
      }
    }
    return newest
  }

  // MARK: Merging

  /// Merges runs of about the same length, as long as there are many of them.
  func mergeRuns(compacted: Revision) throws(ProjectionError) {
    while let (merged, isAll) = Self.runsToMerge(try runs()) {
      try merge(merged, isAll: isAll, compacted: compacted)
    }
  }

  /// Each version takes part in as many merges as there are levels, whatever comes in one
  /// transaction.
  ///
  /// The longest runs are merged with all others, as only then it is known that nothing else has
  /// a key that was deleted.
  static func runsToMerge(_ runs: [(run: Int64, count: Int64)]) -> (runs: [Int64], isAll: Bool)? {
    func level(_ count: Int64) -> Int {
      (Int64.bitWidth - (count / 512).leadingZeroBitCount + 2) / 3
    }
    let levels = runs.map { level($0.count) }
    for level in Set(levels).sorted() {
      let alike = runs.indices.filter { levels[$0] == level }
      guard alike.count >= mergedRuns else { continue }
      let isAll = levels.allSatisfy { $0 <= level }
      return (isAll ? runs.map(\.run) : alike.map { runs[$0].run }, isAll)
    }
    return nil
  }

  /// Puts one run in place of several, without what is needed for no revision from `compacted` on.
  ///
  /// - Parameter isAll: there are no other runs.
  private func merge(
    _ merged: [Int64], isAll: Bool, compacted: Revision, _ isKept: (Int64) -> Bool = { _ in true }
  ) throws(ProjectionError) {
    let bound = ProjectionSchema.id(compacted &+ 1)
    var versions = MergedVersions(try self.versions(from: Key(bytes: []), in: merged))
    var run = try VersionRunWriter(self)
    // What is written next, unless the one after it shows that nobody needs it.
    var last: (key: Key, id: Int64, kind: Event.Kind) = (Key(bytes: []), -1, .put)
    func isNeeded(_ next: VersionChunk?) -> Bool {
      guard last.id >= 0, isKept(last.id) else { return false }
      if last.id >= bound { return true }
      if let next, next.id < bound, next.key == last.key { return false }
      return last.kind == .put || !isAll
    }
    while let cursor = versions.first {
      if isNeeded(cursor.version) { try run.add(last.key, id: last.id, kind: last.kind) }
      last.key.replace(by: cursor.version.key)
      last.id = cursor.version.id
      last.kind = cursor.version.kind
      try versions.next()
    }
    if isNeeded(nil) { try run.add(last.key, id: last.id, kind: last.kind) }
    for run in merged {
      try self.run(.removeVersions, run)
      try self.run(.removeRun, run)
    }
    try run.finish()
  }

  /// Leaves only versions of events for which `isKept` holds.
  func keepVersions(_ isKept: (Int64) -> Bool) throws(ProjectionError) {
    try merge(try runs().map(\.run), isAll: true, compacted: 0, isKept)
  }

  /// Adds all versions that other tables of the same connection have.
  func addVersions(of other: HistoryTables) throws(ProjectionError) {
    var versions = MergedVersions(try other.versions(from: Key(bytes: [])))
    var run = try VersionRunWriter(self)
    while let version = versions.first?.version {
      try run.add(version.key, id: version.id, kind: version.kind)
      try versions.next()
    }
    try run.finish()
  }
}
