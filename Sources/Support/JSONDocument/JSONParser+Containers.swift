// Objects and lists. What they hold is gathered first, so that each takes one piece of memory of its size.
extension JSONParser {
  mutating func enter() throws(JSONError) {
    depth += 1
    guard depth <= Self.allowedDepth else {
      throw failure("nested more than \(Self.allowedDepth) levels deep")
    }
  }

  mutating func parseObject() throws(JSONError) -> JSONValue {
    try enter()
    defer { depth -= 1 }
    position += 1
    skipWhitespace()
    if position < bytes.count, bytes[position] == UInt8(ascii: "}") {
      position += 1
      return .object(JSONObject())
    }
    var object = JSONObject()
    if path == nil, try !parseFewMembers(of: &object) { return .object(object) }
    repeat {
      let key = try parseString(orFail: "looking for beginning of object key string")
      try skipColon()
      if let outer = path { enterMember(key, of: object, outer) }
      let value = try parseValue(of: key)
      put(value, under: key, in: &object)
      path?.removeLast()
    } while try hasMore(before: UInt8(ascii: "}"), "after object key:value pair")
    return .object(object)
  }

  /// Reads members that have different names, as long as they are few.
  ///
  /// - Returns: whether more follow.
  private mutating func parseFewMembers(of object: inout JSONObject) throws(JSONError) -> Bool {
    let first = members.count
    // A bit for each name that came, by its length and two of its letters.
    var seen: UInt64 = 0
    while members.count - first < JSONObject.indexThreshold {
      let start = position + 1
      let key = try parseString(orFail: "looking for beginning of object key string")
      let length = position - 1 - start
      let letters = length == 0 ? 0 : bytes[start + length / 2] &+ bytes[position - 2] &* 5
      let mark: UInt64 = 1 << UInt64((letters &+ UInt8(truncatingIfNeeded: length) &* 11) & 63)
      try skipColon()
      let value = try parseValue(of: key)
      if seen & mark != 0, isGathered(key, from: first) {
        object = JSONObject(taking: &members, from: first)
        put(value, under: key, in: &object)
        return try hasMore(before: UInt8(ascii: "}"), "after object key:value pair")
      }
      seen |= mark
      members.append(JSONMember(key: key, value: value))
      guard try hasMore(before: UInt8(ascii: "}"), "after object key:value pair") else {
        object = JSONObject(taking: &members, from: first)
        return false
      }
    }
    object = JSONObject(taking: &members, from: first)
    return true
  }

  func isGathered(_ key: String, from first: Int) -> Bool {
    let length = JSONMember.length(of: key)
    return (first..<members.count).contains {
      members[$0].pointee.isNamed(key, length: length)
    }
  }

  private mutating func put(
    _ value: JSONValue, under key: String, in object: inout JSONObject
  ) {
    guard let earlier = object.replaceValue(of: key, by: value) else { return }
    hasDuplicates = true
    if mergesDuplicates { object.mergeEarlier(earlier, under: key) }
  }

  mutating func parseString(orFail place: StaticString) throws(JSONError) -> String {
    guard position < bytes.count, bytes[position] == UInt8(ascii: "\"") else {
      throw failure(unexpected("\(place)"))
    }
    return try parseString()
  }

  mutating func skipColon() throws(JSONError) {
    skipWhitespace()
    guard position < bytes.count, bytes[position] == UInt8(ascii: ":") else {
      throw failure(unexpected("after object key"))
    }
    position += 1
    skipWhitespace()
  }

  private mutating func parseValue(of key: String) throws(JSONError) -> JSONValue {
    if let cache, cache.concerns(key, depth: depth) { return try parseShared(cache) }
    return try parseValue()
  }

  /// Moves behind what follows a member or an element.
  ///
  /// - Returns: whether there is another one.
  mutating func hasMore(before end: UInt8, _ place: StaticString) throws(JSONError) -> Bool
  {
    skipWhitespace()
    guard position < bytes.count else { throw failure(Self.unexpectedEnd) }
    let next = bytes[position]
    guard next == end || next == UInt8(ascii: ",") else { throw failure(unexpected("\(place)")) }
    position += 1
    if next == end { return false }
    skipWhitespace()
    return true
  }

  private mutating func enterMember(_ key: String, of object: JSONObject, _ outer: [String]) {
    let inner = outer + [outer.isEmpty ? key : "." + key]
    path = inner
    guard pathBytesLeft > 0 else { return }
    if !sought.isEmpty {
      let name = joined(inner)
      if sought.contains(name) { occurrences.append(name) }
    }
    guard object.contains(key), duplicates.count < Self.maximumDuplicates else { return }
    let name = joined(inner)
    if !duplicates.contains(name) { duplicates.append(name) }
  }

  private mutating func joined(_ path: [String]) -> String {
    let name = path.joined()
    pathBytesLeft -= name.utf8.count
    return name
  }

  mutating func parseArray() throws(JSONError) -> JSONValue {
    try enter()
    defer { depth -= 1 }
    position += 1
    skipWhitespace()
    if position < bytes.count, bytes[position] == UInt8(ascii: "]") {
      position += 1
      return .array([])
    }
    let first = elements.count
    repeat {
      path?.append("[\(elements.count - first)]")
      elements.append(try parseValue())
      path?.removeLast()
    } while try hasMore(before: UInt8(ascii: "]"), "after array element")
    return .array(takeElements(from: first))
  }

  /// Moves the gathered elements from `first` on into an array without spare capacity.
  mutating func takeElements(from first: Int) -> [JSONValue] {
    let count = elements.count - first
    return Array(unsafeUninitializedCapacity: count) { buffer, initializedCount in
      guard let start = buffer.baseAddress else { return }
      elements.moveLast(from: first, to: start)
      initializedCount = count
    }
  }
}
