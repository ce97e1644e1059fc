import Keyspace
import LogHistory

/// The resource whose objects take the most memory, and a sample of them.
struct LargestResource: Sendable {
  private static let sampleSize: Int = 32

  /// Such as `configmaps` or `reports.example.com`.
  let name: String
  let memoryBytes: Int
  /// Spaced evenly by bytes, so that a large object can appear repeatedly.
  let sample: [KeyVersion]

  /// Visits every key once, and those of the largest resource twice. Nil for an empty state.
  init?(in state: any KeyspaceReader) {
    var sizes: [(prefix: Key, bytes: Int)] = []
    state.forEach(from: Key(""), to: nil) { entry in
      if sizes.last.map({ entry.key.hasPrefix($0.prefix) }) != true {
        let slash = UInt8(ascii: "/")
        sizes.append((Key(bytes: Array(entry.key.bytes.prefix { $0 != slash }) + [slash]), 0))
      }
      sizes[sizes.count - 1].bytes += entry.memoryBytes
      return true
    }
    guard let largest = sizes.max(by: { $0.bytes < $1.bytes }) else { return nil }
    var (sample, passed) = ([KeyVersion](), 0)
    state.forEach(from: largest.prefix, to: largest.prefix.prefixEnd) { entry in
      passed += entry.memoryBytes
      while sample.count * largest.bytes < passed * Self.sampleSize {
        sample.append(KeyVersion(key: entry.key, revision: entry.modRevision))
      }
      return true
    }
    name = String(largest.prefix.description.dropLast())
    (memoryBytes, self.sample) = (largest.bytes, sample)
  }

  /// Returns the user that last wrote most of the sample; nil if the history does not have it.
  func writer(history: any HistoryStore) async -> String? {
    let events = (try? await history.openHistory().events(of: sample)) ?? []
    let counts = Dictionary(
      events.compactMap { $0 }.map { ($0.provenance.user, 1) }, uniquingKeysWith: +)
    return counts.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
  }

  /// Returns the clause that names the resource and its writer.
  ///
  /// - Parameter user: The client that gets the text, and may not know other users' names; nil for
  ///   the server's status, which needs a permission.
  func clause(writer: String?, for user: String?) -> String {
    let resource = "; the largest resource is \(name) with \(StoreQuota.size(memoryBytes))"
    guard let writer else { return resource }
    return resource + ", written mainly by "
      + (user ?? writer == writer
        ? writer.debugDescription : "another user, whom `taffrail status` names")
  }
}
