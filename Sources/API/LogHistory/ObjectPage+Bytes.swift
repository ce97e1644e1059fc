import JSONDocument

// A page of objects is mostly stored values. They are copied as bytes in both directions, because
// parsing and serializing them would be most of the time that a fork takes to load.

extension ObjectPage {
  private static let openBrace: UInt8 = UInt8(ascii: "{")
  private static let closeBrace: UInt8 = UInt8(ascii: "}")
  /// The number of containers around an item's value: the page, `items` and the item.
  private static let valueDepth: Int = 3

  /// The serialized form of `json`.
  public var serialized: [UInt8] {
    var envelope = self
    envelope.objects = []
    var document = envelope.json
    document["items"] = nil
    var bytes = document.serialized().dropLast() + #","items":["#.utf8
    for (index, event) in objects.enumerated() {
      if index > 0 { bytes.append(UInt8(ascii: ",")) }
      guard event.value.first == Self.openBrace, event.value.last == Self.closeBrace else {
        bytes += event.json.serialized()
        continue
      }
      var header = event
      header.value = []
      bytes += header.json.serialized().dropLast()
      bytes += #","value":"#.utf8
      bytes += event.value
      bytes.append(Self.closeBrace)
    }
    return Array(bytes + "]}".utf8)
  }

  /// Decodes a serialized page. The values are not validated.
  public init(serialized bytes: [UInt8]) throws(JSONError) {
    let (envelope, values) = Self.extractingValues(from: bytes)
    self.init(json: try JSONValue(parsing: envelope))
    for (index, value) in values where objects.indices.contains(index) {
      objects[index].value = value
    }
  }

  /// Replaces each item's value, its only member that is an object, by `{}`.
  ///
  /// - Returns: The remaining document, and the values with the index of their item.
  private static func extractingValues(from bytes: [UInt8])
    -> (envelope: [UInt8], values: [(Int, [UInt8])])
  {
    var (envelope, values): ([UInt8], [(Int, [UInt8])]) = ([], [])
    var (position, depth, item, start, copied) = (0, 0, -1, 0, 0)
    while position < bytes.count {
      switch bytes[position] {
      case UInt8(ascii: "\""):
        position += 1
        while position < bytes.count, bytes[position] != UInt8(ascii: "\"") {
          position += bytes[position] == UInt8(ascii: "\\") ? 2 : 1
        }
      case UInt8(ascii: "{"), UInt8(ascii: "["):
        if depth == valueDepth - 1 { item += 1 }
        if depth == valueDepth { start = position }
        depth += 1
      case UInt8(ascii: "}"), UInt8(ascii: "]"):
        depth -= 1
        guard depth == valueDepth else { break }
        values.append((item, Array(bytes[start...position])))
        envelope += bytes[copied..<start]
        envelope += [openBrace, closeBrace]
        copied = position + 1
      default: break
      }
      position += 1
    }
    return (envelope + bytes[copied...], values)
  }
}
