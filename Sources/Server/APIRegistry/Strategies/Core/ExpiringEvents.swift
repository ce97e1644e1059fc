import JSONDocument
import Keyspace
import KubernetesCore

/// When the events of the cluster were last written, oldest first. Pure.
struct ExpiringEvents: Sendable {
  struct Write: Sendable, Hashable {
    var key: Key
    var revision: Revision
    /// Since 1970.
    var seconds: Int64
  }

  private var writes: [Write] = []
  /// What stands before it is done with.
  private var head = 0

  /// - Parameter writes: in any order.
  init(_ writes: [Write] = []) { self.writes = writes.sorted { $0.seconds < $1.seconds } }

  mutating func add(_ write: Write) { writes.append(write) }

  /// The first writes that are as old as `seconds` or older.
  func due(at seconds: Int64, limit: Int) -> [Write] {
    Array(writes[head...].prefix(limit).prefix { $0.seconds <= seconds })
  }

  mutating func removeFirst(_ count: Int) {
    head += count
    guard head > writes.count / 2 else { return }
    writes.removeFirst(head)
    head = 0
  }

  /// The writes that have not been removed.
  var pending: ArraySlice<Write> { writes[head...] }

  /// Replaces the first `count` pending writes by a subsequence of them.
  mutating func replaceFirst(_ count: Int, with kept: [Write]) {
    (writes, head) = (kept + pending.dropFirst(count), 0)
  }

  /// When an object was last written, as far as it says so itself.
  static func lastWrite(of object: JSONValue) -> Int64? {
    let entries = object.at("metadata", "managedFields")?.arrayValue ?? []
    let times = entries.map { $0["time"] } + [object.at("metadata", "creationTimestamp")]
    return times.compactMap { time in
      time?.stringValue.flatMap { Timestamp(parsing: $0) }?.seconds
    }.max()
  }
}
