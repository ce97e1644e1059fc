import Keyspace

/// The table of a database in which blocks of requests are.
extension RequestBlock {
  static let create = """
    CREATE TABLE requests(
      first INTEGER PRIMARY KEY, count INTEGER NOT NULL, bytes BLOB NOT NULL);
    """

  /// The last requests of a database of any version, oldest first.
  static func all(
    in connection: SQLiteConnection
  ) throws(ProjectionError) -> [(UInt64, TransactionResult)] {
    if try connection.integer("PRAGMA main.user_version") ?? 0 < 3 { return try rows(connection) }
    var requests: [(UInt64, TransactionResult)] = []
    let blocks = try connection.prepare("SELECT count, bytes FROM main.requests ORDER BY first")
    while try blocks.step() {
      try read(blocks.bytes(1), count: blocks.integer(0), into: &requests)
    }
    return requests.suffix(TransactionLimits.rememberedRequests)
  }

  /// The number of the request that comes next.
  static func next(in connection: SQLiteConnection) throws(ProjectionError) -> Int64 {
    let last = try connection.prepare(
      "SELECT first, count FROM main.requests ORDER BY first DESC LIMIT 1")
    guard try last.step() else { return 1 }
    let (first, count) = (last.integer(0), last.integer(1))
    guard (0..<Int64.max / 4).contains(first), (0..<Int64.max / 4).contains(count) else {
      throw .damaged("the request deduplication table has an invalid range: \(count) requests from number \(first)")
    }
    return first + count
  }

  /// Before version 3 each had a row.
  private static func rows(
    _ connection: SQLiteConnection
  ) throws(ProjectionError) -> [(UInt64, TransactionResult)] {
    var requests: [(UInt64, TransactionResult)] = []
    let rows = try connection.prepare(
      "SELECT request_id, conflict_key, revision FROM main.requests ORDER BY sequence")
    while try rows.step() {
      let revision = rows.unsigned(2)
      requests.append(
        (
          rows.unsigned(0),
          rows.isNull(1)
            ? .committed(revision: revision)
            : .conflict(key: Key(bytes: rows.bytes(1)), actual: revision)
        ))
    }
    return requests
  }

  /// Puts `requests` in place of all that the database has, in a table of this version.
  static func replaceAll(
    in connection: SQLiteConnection, by requests: [(UInt64, TransactionResult)]
  ) throws(ProjectionError) {
    try connection.execute("DROP TABLE main.requests; \(create)")
    var block = RequestBlock()
    for (id, result) in requests { block.add(id, result) }
    guard block.count > 0 else { return }
    let add = try connection.prepare(
      "INSERT INTO main.requests(first, count, bytes) VALUES(1, ?, ?)")
    add.bind(1, Int64(block.count))
    try add.run(lending: block.bytes, at: 2)
  }
}
