import Foundation
import Keyspace

extension Backup {
  /// Writes a full backup of a state that is not a replica's. The backup has no history.
  ///
  /// - Parameters:
  ///   - target: The file, or a directory in which it is named after its revision.
  ///   - scratch: The directory for the temporary database; `nil` means `TMPDIR`.
  public static func make(
    of entries: [Entry], revision: Revision, clusterID: UInt64, to target: String,
    scratch: String? = nil, attach: (HistoryReader) throws -> [UInt8]
  ) throws(BackupError) -> Made {
    let directory: TemporaryFolder
    do throws(ProjectionError) {
      directory = try TemporaryFolder(in: scratch)
      try writeProjection(
        "\(directory.path)/\(Projection.fileName)", entries, revision: revision,
        clusterID: clusterID)
    } catch { throw BackupError("\(error)") }
    defer { withExtendedLifetime(directory) {} }
    return try make(of: directory.path, to: target, base: nil, scratch: scratch, attach: attach)
  }

  private static func writeProjection(
    _ path: String, _ entries: [Entry], revision: Revision, clusterID: UInt64
  ) throws(ProjectionError) {
    try Projection.create(path, clusterID: clusterID, replicaID: 1)
    let connection = try SQLiteConnection(path: path, mode: .readWrite)
    let tables = HistoryTables(connection)
    let hash = KeyspaceState(restoring: entries, revision: revision, requests: []).stateHash
    let versions = Dictionary(grouping: entries, by: \.modRevision).sorted { $0.key < $1.key }
    try connection.transaction { () throws(ProjectionError) in
      for (_, written) in versions { try tables.add(written.map(event)) }
      try tables.store(compacted: revision)
      if entries.contains(where: { $0.key == ClusterFeatures.requiredKey }) {
        try ProjectionSchema.requireFeatureSupport(connection)
      }
      try connection.execute(
        """
        UPDATE meta SET applied_index = 1, applied_term = 1, revision = \(revision),
          compacted_revision = \(revision), state_hash = \(Int64(bitPattern: hash));
        """)
    }
  }

  /// The event that wrote `entry`. Its previous entry only carries the creation revision.
  private static func event(_ entry: Entry) -> Event {
    Event(
      revision: entry.modRevision, kind: .put, key: entry.key, value: entry.value,
      previous: Entry(
        key: entry.key, value: [], createRevision: entry.createRevision, modRevision: 0),
      provenance: Provenance(user: "", verb: ""), timeMilliseconds: 0, requestID: 0)
  }
}
