import Keyspace

/// Databases of earlier versions, which had a row for each event. The first had indices and a table
/// of what is present; the second `versions` and `moments` instead, tables with a row for each
/// version of a key and for 1,024 revisions; the third a row for many requests.
enum EarlierProjection {
  private static let columns = """
    revision, position, key, kind, value, create_revision, prev_revision, user, impersonator, \
    agent, verb, subresource, cause, time_ms, request_id
    """
  /// Of so many events the versions are written together.
  private static let eventsAtOnce = 100_000

  /// Makes a database one of this version.
  static func upgrade(_ connection: SQLiteConnection) throws(ProjectionError) {
    let found = try ProjectionSchema.version(of: connection)
    guard found < ProjectionSchema.version else { return }
    try connection.transaction { () throws(ProjectionError) in
      try connection.execute(
        """
        DROP TRIGGER IF EXISTS history_removed;
        DROP TABLE IF EXISTS versions;
        DROP TABLE IF EXISTS moments;
        DROP TABLE IF EXISTS current;
        DROP INDEX IF EXISTS history_key;
        DROP INDEX IF EXISTS history_time;
        ALTER TABLE history RENAME TO earlier_history;
        \(HistoryTables.create(in: "main"))
        """)
      try copy("main.earlier_history", into: HistoryTables(connection))
      try connection.execute("DROP TABLE earlier_history")
      if found < 3 {
        try RequestBlock.replaceAll(in: connection, by: try RequestBlock.all(in: connection))
      }
      try connection.execute("PRAGMA user_version = \(ProjectionSchema.version)")
    }
  }

  /// The history of a database that must not be changed: of an earlier version's a copy, in tables
  /// that go with the connection.
  static func tables(_ connection: SQLiteConnection) throws(ProjectionError) -> HistoryTables {
    guard try ProjectionSchema.version(of: connection) < ProjectionSchema.version else {
      return HistoryTables(connection)
    }
    let tables = try HistoryTables.temporary(connection)
    try copy("main.history", into: tables)
    return tables
  }

  private static func copy(
    _ table: String, into tables: HistoryTables
  ) throws(ProjectionError) {
    let rows = try tables.connection.prepare("SELECT \(columns) FROM \(table) ORDER BY id")
    var count = 0
    while try rows.step() {
      try tables.add(HistoryEvent(rows))
      count += 1
      if count % eventsAtOnce == 0 { try tables.store(compacted: 0) }
    }
    try tables.store(compacted: 0)
  }
}

extension HistoryEvent {
  fileprivate init(_ row: SQLiteStatement) {
    self.init(
      revision: row.unsigned(0), position: Int(row.integer(1)),
      kind: row.integer(3) == 1 ? .delete : .put, key: Key(bytes: row.bytes(2)),
      value: row.bytes(4), createRevision: row.unsigned(5), previousRevision: row.unsigned(6),
      provenance: Provenance(
        user: row.text(7), impersonator: row.text(8), agent: row.text(9), verb: row.text(10),
        subresource: row.text(11), cause: row.unsigned(12)),
      timeMilliseconds: row.unsigned(13), requestID: row.unsigned(14), isCommitted: true)
  }
}
