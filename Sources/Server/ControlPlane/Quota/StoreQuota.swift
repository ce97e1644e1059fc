import Keyspace

/// The limits on a cluster's objects. A limit of 0 does not apply. Pure.
struct StoreQuota: Sendable, Hashable {
  /// The share of each limit from which the servers warn.
  static let warningPercent: Int = 80

  /// `quota.objects`, `quota.bytes`, and the default that replaces an unset `quota.bytes`.
  var limits: KeyspaceUsage

  /// Returns the default for the smallest server's memory. The rest of it holds the process, and
  /// the copies of objects in requests, watches and the controllers' caches.
  static func defaultBytes(memory: Int) -> Int { max(16 << 20, (memory - (128 << 20)) / 4) }

  /// Describes the first limit of which `usage` exceeds `percent`; nil if there is none.
  ///
  /// - Parameter growth: A write's addition to `usage`. Only the measures that grow then count.
  func excess(of usage: KeyspaceUsage, adding growth: KeyspaceUsage? = nil, percent: Int = 100)
    -> (limit: String, used: String, remedy: String)?
  {
    func exceeds(_ measure: KeyPath<KeyspaceUsage, Int>) -> Bool {
      let (limit, added) = (limits[keyPath: measure], growth?[keyPath: measure])
      return limit > 0 && (added ?? 1) > 0
        && Double(usage[keyPath: measure] + (added ?? 0)) * 100 > Double(limit) * Double(percent)
    }
    if exceeds(\.objects) {
      return (
        "the quota of \(limits.objects) objects", "\(usage.objects)",
        "delete objects, or raise the setting quota.objects"
      )
    }
    if exceeds(\.bytes) {
      return (
        "the quota of \(Self.size(limits.bytes))", Self.size(usage.bytes),
        "delete objects, or raise the setting quota.bytes"
      )
    }
    guard exceeds(\.memoryBytes) else { return nil }
    return (
      "the default quota of \(Self.size(limits.memoryBytes)) for the smallest server's memory",
      Self.size(usage.memoryBytes),
      "delete objects, give the servers more memory, or set quota.bytes"
    )
  }

  /// Returns the limit for which a write is rejected, with its remedy; nil to accept the write.
  func rejection(of transaction: Transaction, usage: KeyspaceUsage, in state: any KeyspaceReader)
    -> (limit: String, used: String, remedy: String)?
  {
    // Most writes are far from any limit, and need no lookups.
    let most = Self.growth(of: transaction) { _ in nil }
    guard excess(of: usage, adding: most) != nil else { return nil }
    let growth = Self.growth(of: transaction, present: state.get)
    return QuotaClass(transaction, in: state).percent.flatMap {
      excess(of: usage, adding: growth, percent: $0)
    }
  }

  static func size(_ bytes: Int) -> String { "\((bytes + (1 << 19)) >> 20) MiB" }

  /// Counts values at their full length, because their encoding in memory is not known yet.
  private static func growth(of transaction: Transaction, present: (Key) -> Entry?) -> KeyspaceUsage
  {
    var (objects, bytes) = (0, 0)
    for mutation in transaction.mutations {
      if let entry = present(mutation.key) {
        (objects, bytes) = (objects - 1, bytes - entry.key.bytes.count - entry.valueCount)
      }
      if case .put(let key, let value, _) = mutation {
        (objects, bytes) = (objects + 1, bytes + key.bytes.count + value.count)
      }
    }
    return KeyspaceUsage(
      objects: objects, bytes: bytes, memoryBytes: bytes + objects * KeyspaceUsage.overheadBytes)
  }
}
