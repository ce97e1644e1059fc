import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore

/// The end of a watch response, which is all that a client needs to resume it. Pure.
struct WatchTail: Sendable {
  private static let newline: UInt8 = UInt8(ascii: "\n")

  /// The last two complete lines, of which the second may be an error, and an incomplete one.
  private var bytes: [UInt8] = []

  mutating func append(_ chunk: UnsafeRawBufferPointer) {
    if let start = Self.startOfTail(in: chunk) {
      bytes = Array(chunk[start...])
      return
    }
    bytes.append(contentsOf: chunk)
    if let start = bytes.withUnsafeBytes(Self.startOfTail(in:)) { bytes.removeFirst(start) }
  }

  /// A bookmark with the `resourceVersion` of the last complete event; nil if there was none.
  var bookmark: WatchEvent? {
    let versions = events.filter { $0["type"] != "ERROR" }
      .compactMap { $0.at("object", "metadata", "resourceVersion") }
    return versions.last.map {
      WatchEvent(kind: .bookmark, object: ["metadata": ["resourceVersion": $0]])
    }
  }

  /// The error with which the server ended the watch.
  var failure: APIStatus? {
    guard let last = events.last, last["type"] == "ERROR" else { return nil }
    return APIStatus(object: last["object"] ?? [:], code: 500)
  }

  private var events: [JSONValue] {
    bytes.split(separator: Self.newline, omittingEmptySubsequences: false).dropLast()
      .compactMap { try? JSONValue(parsing: $0) }
  }

  /// Returns the offset after the third newline from the end; nil if there are fewer.
  private static func startOfTail(in buffer: UnsafeRawBufferPointer) -> Int? {
    guard let base = buffer.baseAddress else { return nil }
    var (starts, offset) = ((third: 0, second: 0, last: 0), 0)
    while let found = memchr(base + offset, Int32(newline), buffer.count - offset) {
      offset = UnsafeRawPointer(found) - base + 1
      starts = (starts.second, starts.last, offset)
    }
    return starts.third == 0 ? nil : starts.third
  }
}
