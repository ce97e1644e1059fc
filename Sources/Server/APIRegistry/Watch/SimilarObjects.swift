import JSONDocument
import Keyspace
import Synchronization

/// Parses stored objects so that they share their equal parts with recently parsed ones.
///
/// Objects whose names differ only after the last hyphen usually come from one template, and the
/// same kind of write leaves them in the same state. The sample affects only the cost.
final class SimilarObjects: Sendable {
  static let capacity: Int = 512
  /// Larger objects are parsed plainly, which bounds the memory of the samples.
  static let maximumBytes: Int = 16 * 1024

  private struct Sample {
    var hash: Int
    var object: JSONValue
  }

  private let samples: Mutex<[Sample?]> = Mutex(Array(repeating: nil, count: capacity))

  /// Returns nil if `value` is not JSON.
  ///
  /// - Parameter value: The object before or after `event`.
  func parse(_ value: [UInt8], of event: Event) -> JSONValue? {
    guard value.count <= Self.maximumBytes else { return try? JSONValue(parsing: value) }
    let hashes = Self.hashes(of: event)
    let sample: JSONValue? = samples.withLock { samples in
      for hash in hashes {
        if let sample = samples[Self.slot(hash)], sample.hash == hash { return sample.object }
      }
      return nil
    }
    guard let object = try? JSONValue(parsing: value, like: sample ?? .null) else { return nil }
    samples.withLock { samples in
      for hash in hashes { samples[Self.slot(hash)] = Sample(hash: hash, object: object) }
    }
    return object
  }

  private static func slot(_ hash: Int) -> Int { Int(hash.magnitude % UInt(capacity)) }

  /// Returns the groups of an event, the most similar first: its template and kind of write, its
  /// template, and its resource and kind of write.
  private static func hashes(of event: Event) -> [Int] {
    let key = event.key.bytes
    func hash(before end: Int?) -> Int {
      var hasher = Hasher()
      key.withUnsafeBytes {
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: $0[..<(end ?? key.count)]))
      }
      return hasher.finalize()
    }
    let template = hash(before: key.lastIndex(of: UInt8(ascii: "-")))
    let resource = hash(before: key.firstIndex(of: UInt8(ascii: "/")))
    let write = event.provenance.verb.hashValue &+ 31 &* event.provenance.subresource.hashValue
    return [template ^ write, template, resource ^ write]
  }
}
