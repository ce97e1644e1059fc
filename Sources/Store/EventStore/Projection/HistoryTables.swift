import Keyspace

/// The tables of a database in which history is.
///
/// - `history` has the events, a block of them in a row (`HistoryBlockBuilder`); `blocks` what is
///   in each of these rows, without the bytes: from which to which event, how many of them and of
///   which times, and how many are gone.
/// - `versions` tells which events changed a key. What is written together is a run, sorted by key,
///   in rows of some hundred versions (`VersionChunkBuilder`); `runs` has how long each is. From
///   time to time runs are merged into longer ones, so that there are never many (a log-structured
///   merge tree: O'Neil et al., 1996): a sorted table of all would have a page changed for each
///   event.
/// - `gone` has the revisions of events that retention has forgotten, and that are in their blocks
///   still.
///
/// Used from one thread.
final class HistoryTables {
  let connection: SQLiteConnection
  /// `main`, or `temp` for what is added in memory to a database that must not be changed.
  let schema: String
  private var statements: [SQLiteStatement?]
  /// What is sealed before it is written.
  private var room: [UInt8] = []
  // One thread uses them, and nobody looks at one while it is changed: to check that took as long for
  // each event as to note its key.
  /// The last block, as long as it has room, and whether the database lacks some of it.
  @exclusivity(unchecked) var lastBlock = HistoryBlockBuilder()
  @exclusivity(unchecked) var isBlockChanged = false
  /// Of the events that were added since the last `store`.
  @exclusivity(unchecked) var changed = ChangedRows()

  init(_ connection: SQLiteConnection, schema: String = "main") {
    self.connection = connection
    self.schema = schema
    statements = Array(repeating: nil, count: Query.allCases.count)
  }

  static func create(in schema: String) -> String {
    """
    CREATE TABLE \(schema).history(first INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
    CREATE TABLE \(schema).blocks(
      first INTEGER PRIMARY KEY, last INTEGER NOT NULL, count INTEGER NOT NULL,
      gone INTEGER NOT NULL, size INTEGER NOT NULL, least_ms INTEGER NOT NULL,
      greatest_ms INTEGER NOT NULL);
    CREATE INDEX \(schema).thin_blocks ON blocks(last) WHERE count <= gone * 2;
    CREATE TABLE \(schema).gone(revision INTEGER PRIMARY KEY);
    CREATE TABLE \(schema).runs(run INTEGER PRIMARY KEY, count INTEGER NOT NULL);
    CREATE TABLE \(schema).versions(
      run INTEGER NOT NULL, key BLOB NOT NULL, id INTEGER NOT NULL, bytes BLOB NOT NULL,
      PRIMARY KEY(run, key, id)) WITHOUT ROWID;
    """
  }

  /// Tables beside those of the database, which go with the connection.
  static func temporary(_ connection: SQLiteConnection) throws(ProjectionError) -> HistoryTables {
    for table in ["history", "blocks", "gone", "runs", "versions"] {
      try connection.execute("DROP TABLE IF EXISTS temp.\(table)")
    }
    try connection.execute(create(in: "temp"))
    return HistoryTables(connection, schema: "temp")
  }

  enum Query: Int, CaseIterable {
    case putBlock, putBytes, removeBlock, removeBytes, blockFrom, blockUpTo, sizeBefore
    case putRun, putVersions, removeRun, removeVersions, runs
    case firstVersions, versionsAfter, versionsUpTo
    case forget, countForgotten, forgotten, removeForgotten, thinBlocks
  }

  /// To be reset after its use.
  func statement(_ query: Query) throws(ProjectionError) -> SQLiteStatement {
    if let statement = statements[query.rawValue] { return statement }
    let statement = try connection.prepare(sql(query))
    statements[query.rawValue] = statement
    return statement
  }

  /// Runs a statement that gives no rows.
  func run(_ query: Query, _ numbers: Int64...) throws(ProjectionError) {
    let statement = try statement(query)
    for (index, number) in numbers.enumerated() { statement.bind(Int32(index + 1), number) }
    try statement.run()
  }

  /// Runs a statement of which the last parameter is a row's content.
  func run(
    _ query: Query, sealing content: [UInt8], compresses: Bool, at index: Int32,
    binding others: (SQLiteStatement) -> Void
  ) throws(ProjectionError) -> Int {
    let statement = try statement(query)
    others(statement)
    let count = SealedRow.seal(content, compresses: compresses, into: &room)
    try statement.run(lending: room, first: count, at: index)
    return count
  }

  /// Lets go of room that is kept for the next row.
  func releaseMemory() { room = [] }

  private func sql(_ query: Query) -> String {
    switch query {
    case .putBlock:
      """
      INSERT INTO \(schema).blocks(first, last, count, gone, size, least_ms, greatest_ms)
      VALUES(?, ?, ?, 0, ?, ?, ?) ON CONFLICT(first) DO UPDATE SET last = excluded.last,
        count = excluded.count, size = excluded.size, least_ms = excluded.least_ms,
        greatest_ms = excluded.greatest_ms
      """
    case .putBytes: "INSERT OR REPLACE INTO \(schema).history(first, bytes) VALUES(?, ?)"
    case .removeBlock: "DELETE FROM \(schema).blocks WHERE first = ?"
    case .removeBytes: "DELETE FROM \(schema).history WHERE first = ?"
    case .blockFrom:
      """
      SELECT bytes FROM \(schema).history WHERE first = (
        SELECT first FROM \(schema).blocks WHERE last >= ?1 AND first >= coalesce(
          (SELECT max(first) FROM \(schema).blocks WHERE first <= ?1), 0)
        ORDER BY first LIMIT 1)
      """
    case .blockUpTo:
      "SELECT bytes FROM \(schema).history WHERE first <= ? ORDER BY first DESC LIMIT 1"
    case .sizeBefore:
      "SELECT first, size FROM \(schema).blocks WHERE first < ? ORDER BY first DESC LIMIT 1"
    case .putRun: "INSERT OR REPLACE INTO \(schema).runs(run, count) VALUES(?, ?)"
    case .putVersions:
      "INSERT OR REPLACE INTO \(schema).versions(run, key, id, bytes) VALUES(?, ?, ?, ?)"
    case .removeRun: "DELETE FROM \(schema).runs WHERE run = ?"
    case .removeVersions: "DELETE FROM \(schema).versions WHERE run = ?"
    case .runs: "SELECT run, count FROM \(schema).runs ORDER BY run"
    case .firstVersions:
      """
      SELECT key, id, bytes FROM \(schema).versions WHERE run = ?1
      ORDER BY key, id LIMIT 1
      """
    case .versionsAfter:
      """
      SELECT key, id, bytes FROM \(schema).versions WHERE run = ?1 AND (key, id) > (?2, ?3)
      ORDER BY key, id LIMIT 1
      """
    case .versionsUpTo:
      """
      SELECT key, id, bytes FROM \(schema).versions WHERE run = ?1 AND (key, id) <= (?2, ?3)
      ORDER BY key DESC, id DESC LIMIT 1
      """
    case .forget: "INSERT OR IGNORE INTO \(schema).gone(revision) VALUES(?)"
    case .countForgotten:
      """
      UPDATE \(schema).blocks SET gone = gone + 1
      WHERE first = (SELECT max(first) FROM \(schema).blocks WHERE first <= ?)
      """
    case .forgotten: "SELECT revision FROM \(schema).gone WHERE revision BETWEEN ? AND ?"
    case .removeForgotten: "DELETE FROM \(schema).gone WHERE revision BETWEEN ? AND ?"
    case .thinBlocks:
      """
      SELECT first FROM \(schema).blocks WHERE count <= gone * 2 AND last < ? ORDER BY last
      """
    }
  }
}
