/// The size of all present keys and values.
public struct KeyspaceUsage: Sendable, Hashable {
  /// The estimate for an object's node in the tree, its indexes and its caches.
  public static let overheadBytes: Int = 1_024

  public var objects: Int
  /// The length of the keys and values.
  public var bytes: Int
  /// The sum of `Entry.memoryBytes`.
  public var memoryBytes: Int

  public init(objects: Int = 0, bytes: Int = 0, memoryBytes: Int = 0) {
    (self.objects, self.bytes, self.memoryBytes) = (objects, bytes, memoryBytes)
  }
}

extension Entry {
  /// The memory that the entry takes in a replica, where its value may be delta-encoded.
  public var memoryBytes: Int {
    KeyspaceUsage.overheadBytes + key.bytes.count + stored.payload.count
  }
}
