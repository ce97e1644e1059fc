import Keyspace

/// What backups, and the states that are made of them, leave out or add; in a transaction.
extension HistoryTables {
  /// Leaves `bound` and what comes after it.
  func remove(before bound: Int64) throws(ProjectionError) {
    try connection.execute(
      """
      DELETE FROM \(schema).history WHERE first IN (
        SELECT first FROM \(schema).blocks WHERE last < \(bound));
      DELETE FROM \(schema).blocks WHERE last < \(bound);
      DELETE FROM \(schema).gone;
      """)
    try rewrite(from: bound, through: bound) { $0 >= bound }
    try keepVersions { $0 >= bound }
  }

  /// Leaves what comes before `bound`.
  func remove(from bound: Int64) throws(ProjectionError) {
    try connection.execute(
      """
      DELETE FROM \(schema).history WHERE first >= \(bound);
      DELETE FROM \(schema).blocks WHERE first >= \(bound);
      """)
    try rewrite(from: bound, through: bound) { $0 < bound }
    try keepVersions { $0 < bound }
  }

  /// Leaves what last changed each key that is there.
  func removeAllButPresent() throws(ProjectionError) {
    let meta = try ProjectionMeta.read(connection)
    let source = HistorySource(
      connection: connection, tables: [self], meta: meta, newestRevision: meta.revision)
    var present: Set<Int64> = []
    try source.forEachPresent(before: .max) { _, id in
      present.insert(id)
      return true
    }
    try rewrite { present.contains($0) }
    try keepVersions { present.contains($0) }
    try connection.execute("DELETE FROM \(schema).gone")
  }

  /// Adds all that other tables of the same connection have, which comes after what these have.
  func add(_ later: HistoryTables) throws(ProjectionError) {
    closeBlock()
    for table in ["history", "blocks", "gone"] {
      try connection.execute(
        "INSERT OR REPLACE INTO \(schema).\(table) SELECT * FROM \(later.schema).\(table)")
    }
    try addVersions(of: later)
  }
}
