extension JSONValue {
  /// Parses a document, and reuses each key, string and subtree that `sample` has at the same path.
  ///
  /// The result is that of `init(parsing:)`, including the order of members. Only the parts that
  /// differ from the sample are allocated.
  public init(parsing bytes: [UInt8], like sample: JSONValue) throws(JSONError) {
    let parsed: JSONValue? = bytes.withUnsafeBufferPointer { buffer in
      var parser = JSONParser(bytes: buffer)
      do throws(JSONError) {
        let value = try parser.parseDifference(from: sample) ?? sample
        return parser.position == buffer.count ? value : nil
      } catch {
        return nil
      }
    }
    if let parsed {
      self = parsed
    } else {
      // The plain parser words the errors and accepts surrounding whitespace.
      try self.init(parsing: bytes)
    }
  }
}

extension JSONParser {
  /// Bounds the stack, and how often a value is parsed again when its parents fall back.
  private static let comparedDepth: Int = 16

  /// Parses a value; returns nil if it equals `sample`.
  fileprivate mutating func parseDifference(from sample: JSONValue) throws(JSONError) -> JSONValue?
  {
    guard position < bytes.count else { throw failure(Self.unexpectedEnd) }
    guard depth < Self.comparedDepth else { return try parseValue() }
    switch (bytes[position], sample) {
    case (UInt8(ascii: "\""), .string(let known)):
      return skipString(equalTo: known) ? nil : .string(try parseString())
    case (UInt8(ascii: "{"), .object(let known)) where !known.isEmpty && !isAtEmptyContainer:
      return try parseObjectDifference(from: known)
    case (UInt8(ascii: "["), .array(let known)) where !known.isEmpty && !isAtEmptyContainer:
      return try parseArrayDifference(from: known)
    default:
      let value = try parseValue()
      // Equal doubles can differ in their sign.
      if case .double = value { return value }
      return value.isIdentical(to: sample) ? nil : value
    }
  }

  private var isAtEmptyContainer: Bool {
    position + 1 < bytes.count && bytes[position + 1] | 0x20 == UInt8(ascii: "}")
  }

  /// Consumes the string at the position if it has the bytes of `known`.
  private mutating func skipString(equalTo known: consuming String) -> Bool {
    guard position < bytes.count, bytes[position] == UInt8(ascii: "\"") else { return false }
    let (bytes, start) = (bytes, position + 1)
    let end: Int? = known.withUTF8 { known in
      var index = start
      for byte in known {
        // A quote is the only escape that is matched; others are rare.
        if byte == UInt8(ascii: "\"") {
          guard index < bytes.count, bytes[index] == UInt8(ascii: "\\") else { return nil }
          index += 1
        } else if byte < 0x20 || byte == UInt8(ascii: "\\") {
          return nil
        }
        guard index < bytes.count, bytes[index] == byte else { return nil }
        index += 1
      }
      return index
    }
    guard let end, end < bytes.count, bytes[end] == UInt8(ascii: "\"") else { return false }
    position = end + 1
    return true
  }

  private mutating func parseObjectDifference(from sample: JSONObject) throws(JSONError)
    -> JSONValue?
  {
    defer { withExtendedLifetime(sample) {} }
    guard let known = sample.view, known.count <= JSONObject.indexThreshold else {
      return try parseObject()
    }
    let (start, first) = (position, members.count)
    try enter()
    position += 1
    // Until the first difference, the members are `known[..<next]` and nothing is gathered.
    var next = 0
    var differs = false
    var isInOrder = true
    repeat {
      var match: Int? = next
      var newKey = ""
      let matched = next
      if next >= known.count || !skipString(equalTo: known[next].pointee.key) {
        newKey = try parseString(orFail: "looking for beginning of object key string")
        match = known.position(of: newKey)
        if let found = match, !known[found].pointee.key.utf8.elementsEqual(newKey.utf8) {
          match = nil
        }
        isInOrder = false
      }
      try skipColon()
      var value: JSONValue?
      if let match {
        value = try parseDifference(from: known[match].pointee.value)
        next = match + 1
      } else {
        value = try parseValue()
      }
      if !differs {
        if isInOrder, value == nil { continue }
        for index in 0..<matched { members.append(known[index].pointee) }
        differs = true
      }
      var member = match.map { known[$0].pointee } ?? JSONMember(key: newKey, value: .null)
      if let value { member.value = value }
      guard isInOrder || !isGathered(member.key, from: first),
        members.count - first < JSONObject.indexThreshold
      else {
        // Duplicate keys and large objects are left to the plain parser.
        _ = JSONObject(taking: &members, from: first)
        (position, depth) = (start, depth - 1)
        return try parseObject()
      }
      members.append(member)
    } while try hasMore(before: UInt8(ascii: "}"), "after object key:value pair")
    depth -= 1
    if !differs {
      if next == known.count { return nil }
      for index in 0..<next { members.append(known[index].pointee) }
    }
    return .object(JSONObject(taking: &members, from: first))
  }

  /// - Parameter sample: Not empty. Its last element is the sample of any further ones.
  private mutating func parseArrayDifference(from sample: [JSONValue]) throws(JSONError)
    -> JSONValue?
  {
    try enter()
    defer { depth -= 1 }
    position += 1
    let first = elements.count
    var count = 0
    var differs = false
    repeat {
      let known = sample[min(count, sample.count - 1)]
      let value = try parseDifference(from: known)
      if !differs, value != nil || count == sample.count {
        for index in 0..<count { elements.append(sample[index]) }
        differs = true
      }
      if differs { elements.append(value ?? known) }
      count += 1
    } while try hasMore(before: UInt8(ascii: "]"), "after array element")
    guard differs else { return count == sample.count ? nil : .array(Array(sample[..<count])) }
    return .array(takeElements(from: first))
  }
}
