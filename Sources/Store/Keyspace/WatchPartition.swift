/// The part of a resource's events that one watch needs, such as the pods of one node.
///
/// A store computes an index once per event and calls only the sinks with a matching value, so
/// the cost of a write does not grow with the number of other watches. The partition is a hint:
/// the sink may also receive events outside it.
public struct WatchPartition: Sendable {
  /// Returns the distinct values that an event is indexed under.
  public typealias Index = @Sendable (Event) -> [[UInt8]]

  /// Identifies an index among those of all resources.
  struct IndexID: Sendable, Hashable {
    var scope: Key
    var name: String
  }

  /// The key prefix of the resource. It contains the prefix of the watch.
  public let scope: Key
  /// Identifies `index` within the scope.
  public let indexName: String
  public let index: Index
  public let value: [UInt8]

  public init(scope: Key, indexName: String, value: [UInt8], index: @escaping Index) {
    self.scope = scope
    self.indexName = indexName
    self.index = index
    self.value = value
  }
}
