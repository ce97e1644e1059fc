import JSONDocument

/// The beginning of a list response, with the metadata that precedes the items. Pure.
struct ListHead: Sendable {
  private static let maximumBytes: Int = 4_096
  private static let itemsKey: [UInt8] = Array(#""items":"#.utf8)

  private var bytes: [UInt8] = []

  mutating func append(_ chunk: [UInt8]) {
    bytes.append(contentsOf: chunk.prefix(Self.maximumBytes - bytes.count))
  }

  /// The list's `metadata`; nil unless it comes before the items.
  var metadata: JSONValue? {
    guard let items = bytes.firstRange(of: Self.itemsKey) else { return nil }
    return (try? JSONValue(parsing: Array(bytes[..<items.upperBound]) + Array("[]}".utf8)))?[
      "metadata"]
  }
}
