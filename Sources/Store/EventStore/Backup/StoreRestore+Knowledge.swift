import Keyspace

extension StoreRestore {
  /// Of which cluster a folder or a backup is, and how far it knows that one's history.
  public struct Knowledge: Sendable, Hashable {
    public var clusterID: UInt64
    public var revision: Revision

    public init(clusterID: UInt64, revision: Revision) {
      self.clusterID = clusterID
      self.revision = revision
    }
  }

  /// What a replica's folder knows, its log included; `nil` where it can't be read.
  public static func knowledge(of folder: String) -> Knowledge? {
    guard let history = try? FolderHistory.open(folder) else { return nil }
    return try? history.reader.read { (source) throws(ProjectionError) in
      Knowledge(clusterID: source.meta.clusterID, revision: source.newestRevision)
    }
  }
}
