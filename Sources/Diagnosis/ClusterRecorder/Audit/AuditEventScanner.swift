import JSONDocument

/// Extracts the members that `AuditedRequest` reads, one event at a time. Pure.
///
/// The tree of a whole batch, with its request and response objects, takes 30 times its bytes.
struct AuditEventScanner {
  private static let names: Set<String> = [
    "auditID", "stage", "verb", "requestURI", "userAgent", "requestReceivedTimestamp",
    "stageTimestamp", "user", "impersonatedUser", "username", "responseStatus", "code", "objectRef",
    "apiGroup", "resource", "subresource", "namespace", "name", "requestObject", "dryRun",
    "responseObject", "metadata", "resourceVersion",
  ]
  /// That of `responseObject.metadata.name`.
  private static let depth: Int = 3

  let bytes: UnsafeRawBufferPointer

  /// Returns whether the document is an `Event` or an `EventList`.
  func forEachEvent(_ body: (JSONValue) -> Void) -> Bool {
    let whole = trimmed(bytes.indices)
    var (items, isEvent): (Range<Int>?, Bool) = (nil, false)
    let isComplete = forEachChild(of: whole, opening: "{") { name, value in
      if name == "items" { items = value }
      if name == "auditID" { isEvent = true }
    }
    guard isComplete else { return false }
    if isEvent { body(reduced(whole, depth: Self.depth)) }
    guard !isEvent, let items else { return isEvent }
    return forEachChild(of: items, opening: "[") { body(reduced($1, depth: Self.depth)) }
  }

  /// Empties arrays, and the objects below `depth`.
  private func reduced(_ range: Range<Int>, depth: Int) -> JSONValue {
    switch Unicode.Scalar(bytes[range.lowerBound]) {
    case "[": return []
    case "{":
      var object: JSONValue = [:]
      _ = forEachChild(of: range, opening: "{") { name, value in
        if depth > 0, Self.names.contains(name) { object[name] = reduced(value, depth: depth - 1) }
      }
      return object
    default: return (try? JSONValue(parsing: Array(bytes[range]))) ?? .null
    }
  }

  /// Visits members or elements, and returns whether the range is exactly one such container.
  private func forEachChild(
    of range: Range<Int>, opening: Unicode.Scalar, _ body: (_ name: String, Range<Int>) -> Void
  ) -> Bool {
    guard bytes[range].first == UInt8(ascii: opening) else { return false }
    var (start, name, level, isQuoted, isEscaped) = (range.lowerBound + 1, "", 0, false, false)
    for index in range.dropFirst() {
      let character = Unicode.Scalar(bytes[index])
      if isQuoted {
        isQuoted = isEscaped || character != "\""
        isEscaped = !isEscaped && character == "\\"
        continue
      }
      switch (character, level) {
      case ("\"", _): isQuoted = true
      case ("{", _), ("[", _): level += 1
      case (":", 0):
        name = String(decoding: bytes[trimmed(start..<index).dropFirst().dropLast()], as: UTF8.self)
        start = index + 1
      case (",", 0), ("}", 0), ("]", 0):
        let value = trimmed(start..<index)
        if !value.isEmpty { body(name, value) }
        guard character == "," else { return index + 1 == range.upperBound }
        start = index + 1
      case ("}", _), ("]", _): level -= 1
      default: break
      }
    }
    return false
  }

  private func trimmed(_ range: Range<Int>) -> Range<Int> {
    var range = range.drop { bytes[$0] <= 0x20 }
    while let last = range.last, bytes[last] <= 0x20 { range.removeLast() }
    return range
  }
}
