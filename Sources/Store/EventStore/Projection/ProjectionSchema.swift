import Keyspace

/// The tables of the projection.
enum ProjectionSchema {
  static let version: Int64 = 4
  /// The same tables, holding values that only a build which honors `ClusterFeatures.required` may
  /// serve. Earlier builds reject this version on disk, from a peer and in a backup.
  static let featuresVersion: Int64 = 5

  /// Raises the database to `featuresVersion`, within the caller's transaction.
  static func requireFeatureSupport(_ connection: SQLiteConnection) throws(ProjectionError) {
    try connection.execute("PRAGMA main.user_version = \(featuresVersion)")
  }

  /// An event's id holds its revision and, in the lower bits, its position in the transaction, so
  /// that ids are in the order of what happened.
  static let positionBits: UInt64 = 14

  static func id(_ revision: Revision, position: Int = 0) -> Int64 {
    Int64(clamping: revision & (1 << 49 - 1)) << Int64(positionBits) | Int64(position)
  }

  static func position(ofID id: Int64) -> Int { Int(id & (1 << Int64(positionBits) - 1)) }
  static func revision(ofID id: Int64) -> Revision { UInt64(bitPattern: id) >> positionBits }

  static let create = """
    \(HistoryTables.create(in: "main"))
    \(RequestBlock.create)
    CREATE TABLE meta(
      one INTEGER PRIMARY KEY CHECK (one = 1), cluster INTEGER NOT NULL,
      replica INTEGER NOT NULL, applied_index INTEGER NOT NULL, applied_term INTEGER NOT NULL,
      revision INTEGER NOT NULL, state_hash INTEGER NOT NULL,
      compacted_revision INTEGER NOT NULL);
    PRAGMA user_version = \(version);
    """

  /// The version of a database.
  ///
  /// - Throws: `newerVersion`, as what such a one means can't be known here; `damaged` where it is
  ///   no projection at all.
  static func version(of connection: SQLiteConnection) throws(ProjectionError) -> Int64 {
    let found = try connection.integer("PRAGMA main.user_version") ?? 0
    if found > featuresVersion { throw .newerVersion(Int(found)) }
    if found < 1 { throw .damaged("the database is not a projection") }
    return found
  }

  /// Databases of the first version lack it.
  static let createMembership = """
    CREATE TABLE IF NOT EXISTS membership(
      one INTEGER PRIMARY KEY CHECK (one = 1), bytes BLOB NOT NULL);
    """
}
