import JSONDocument
import Keyspace
import KubernetesCore

/// An allocator of exclusive values, each of which is a key that commits with the object.
///
/// Allocation is optimistic. If another server commits one of the keys first, the registry
/// withdraws the allocation and allocates again.
protocol ResourceAllocator: AnyObject, Sendable {
  /// Fills in missing values and checks requested ones.
  ///
  /// - Returns: The keys of the values that the server chose.
  func allocate(for object: inout JSONValue, old: JSONValue?, dryRun: Bool, in registry: Registry)
    async throws(APIStatus) -> Set<Key>

  /// Adds the compares and mutations that claim new values and release unused ones.
  func claim(in plan: inout WritePlan, old: JSONValue?, in registry: Registry) throws(APIStatus)

  /// Whether a failed compare on `key` is a lost race for a value.
  func isAllocation(_ key: Key, in registry: Registry) -> Bool

  /// Removes the values that `allocate` chose.
  func withdraw(_ keys: Set<Key>, from object: inout JSONValue)
}
