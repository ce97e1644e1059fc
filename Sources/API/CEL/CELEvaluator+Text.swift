import JSONDocument
import KubernetesCore
import KubernetesSchema

extension CELEvaluator {
  /// Functions of texts.
  mutating func text(_ name: String, _ values: [CELValue]) throws(CELError) -> CELValue? {
    switch (name, values.first) {
    case ("join", let list?):
      guard let elements = list.elements else { return nil }
      var separator = ""
      if values.count > 1, case .string(let text) = values[1] { separator = text }
      var parts: [String] = []
      for element in elements {
        guard case .string(let text) = element else { throw Self.noOverload }
        parts.append(text)
      }
      return .string(parts.joined(separator: separator))
    case (_, .string(let receiver)?):
      return try text(name, receiver, Array(values.dropFirst()))
    default: return nil
    }
  }

  private mutating func text(_ name: String, _ text: String, _ arguments: [CELValue])
    throws(CELError) -> CELValue?
  {
    var words: [String] = []
    var numbers: [Int] = []
    for argument in arguments {
      if case .string(let word) = argument { words.append(word) }
      if case .int(let number) = argument { numbers.append(Int(clamping: number)) }
    }
    switch (name, words.count, numbers.count) {
    case ("contains", 1, 0): return .bool(text.hasExactSubstring(words[0]))
    case ("startsWith", 1, 0): return .bool(text.utf8.starts(with: words[0].utf8))
    case ("endsWith", 1, 0):
      return .bool(text.utf8.reversed().starts(with: words[0].utf8.reversed()))
    case ("matches", 1, 0):
      let expression = try Self.expression(words[0])
      try spend(text.utf8.count * max(1, words[0].utf8.count / 4) / 10)
      return .bool(expression.isFound(in: text))
    case ("find", 1, 0), ("findAll", 1, 0), ("findAll", 1, 1):
      let expression = try Self.expression(words[0])
      let limit = name == "find" ? 1 : numbers.first ?? -1
      let found = Self.matches(of: expression, in: text, limit: limit)
      if name == "find" { return .string(found.first ?? "") }
      return .list(found.map { .string($0) })
    case ("lowerAscii", 0, 0):
      return .string(Self.mapped(text) { (0x41...0x5A).contains($0) ? $0 + 32 : $0 })
    case ("upperAscii", 0, 0):
      return .string(Self.mapped(text) { (0x61...0x7A).contains($0) ? $0 - 32 : $0 })
    case ("trim", 0, 0): return .string(text.trimmingSpaces)
    case ("strings.quote", 0, 0): return .string(Self.quoted(text))
    case ("jsonpatch.escapeKey", 0, 0):
      return .string(JSONPointer.escaped(text))
    case ("format", 0, 0):
      guard let list = arguments.first?.elements else { return nil }
      return .string(try formatted(text, list))
    default: break
    }
    let scalars = Array(text.unicodeScalars)
    func part(_ range: Range<Int>) -> String {
      String(String.UnicodeScalarView(scalars[range]))
    }
    switch (name, words.count, numbers.count) {
    case ("charAt", 0, 1):
      let index = numbers[0]
      guard index >= 0, index <= scalars.count else {
        throw CELError(message: "index out of range: \(index)")
      }
      return .string(index == scalars.count ? "" : part(index..<index + 1))
    case ("substring", 0, 1), ("substring", 0, 2):
      let start = numbers[0]
      let end = numbers.count > 1 ? numbers[1] : scalars.count
      guard start >= 0, start <= scalars.count, end >= 0, end <= scalars.count else {
        throw CELError(message: "index out of range: \(start)")
      }
      guard start <= end else {
        throw CELError(message: "invalid substring range. start: \(start), end: \(end)")
      }
      return .string(part(start..<end))
    case ("indexOf", 1, _), ("lastIndexOf", 1, _):
      return .int(
        try Self.position(
          of: Array(words[0].unicodeScalars), in: scalars, isLast: name == "lastIndexOf",
          from: numbers.first))
    case ("replace", 2, _):
      if words[0].isEmpty {
        try spend(scalars.count * words[1].utf8.count / 10)
        return .string(Self.spread(words[1], among: scalars, limit: numbers.first ?? -1))
      }
      // One part more than there are replacements; no text has so many as to need the last number.
      let limit = numbers.first.map { $0 < 0 || $0 == .max ? -1 : $0 + 1 } ?? -1
      return .string(
        Self.split(scalars, Array(words[0].unicodeScalars), limit: limit)
          .joined(separator: words[1]))
    case ("split", 1, _):
      let limit = numbers.first ?? -1
      if limit == 0 { return .list([]) }
      return .list(
        Self.split(scalars, Array(words[0].unicodeScalars), limit: limit).map { .string($0) })
    default: return nil
    }
  }

  private static func expression(_ text: String) throws(CELError) -> RegularExpression {
    do throws(RegularExpression.Problem) {
      return try RegularExpression(text)
    } catch {
      throw CELError(message: error.description)
    }
  }

  private static func matches(of expression: RegularExpression, in text: String, limit: Int)
    -> [String]
  {
    let scalars = Array(text.unicodeScalars)
    var found: [String] = []
    var position = 0
    while position <= scalars.count, limit < 0 || found.count < limit,
      let range = expression.firstMatch(in: scalars, from: position)
    {
      found.append(String(String.UnicodeScalarView(scalars[range])))
      position = range.isEmpty ? range.upperBound + 1 : range.upperBound
    }
    return found
  }

  private static func mapped(_ text: String, _ change: (UInt8) -> UInt8) -> String {
    String(decoding: text.utf8.map(change), as: UTF8.self)
  }

  private static func position(
    of part: [Unicode.Scalar], in text: [Unicode.Scalar], isLast: Bool, from start: Int?
  ) throws(CELError) -> Int64 {
    if let start {
      guard start >= 0 else { throw CELError(message: "index out of range: \(start)") }
      // Nothing is everywhere, even behind the end.
      if part.isEmpty { return Int64(start) }
      if start >= text.count { return -1 }
    }
    let last = text.count - part.count
    guard last >= 0 else { return -1 }
    func isThere(_ index: Int) -> Bool { text[index..<index + part.count].elementsEqual(part) }
    if isLast {
      return stride(from: min(start ?? last, last), through: 0, by: -1).first(where: isThere)
        .map(Int64.init) ?? -1
    }
    guard (start ?? 0) <= last else { return -1 }
    return ((start ?? 0)...last).first(where: isThere).map(Int64.init) ?? -1
  }

  /// A text with another one before each of its characters and at its end, as often as wished.
  private static func spread(_ part: String, among text: [Unicode.Scalar], limit: Int) -> String {
    let count = limit < 0 ? text.count + 1 : min(limit, text.count + 1)
    var result = ""
    for (index, scalar) in text.enumerated() {
      if index < count { result += part }
      result.unicodeScalars.append(scalar)
    }
    return count > text.count ? result + part : result
  }

  private static func split(_ text: [Unicode.Scalar], _ separator: [Unicode.Scalar], limit: Int)
    -> [String]
  {
    var parts: [String] = []
    var start = 0
    func add(_ range: Range<Int>) {
      parts.append(String(String.UnicodeScalarView(text[range])))
    }
    if separator.isEmpty {
      while start < text.count {
        if limit > 0, parts.count == limit - 1 { break }
        add(start..<start + 1)
        start += 1
      }
      if start < text.count { add(start..<text.count) }
      return parts
    }
    var index = 0
    while index + separator.count <= text.count {
      if limit > 0, parts.count == limit - 1 { break }
      if text[index..<index + separator.count].elementsEqual(separator) {
        add(start..<index)
        index += separator.count
        start = index
      } else {
        index += 1
      }
    }
    add(start..<text.count)
    return parts
  }

  /// In quotes, with escapes for what would end the text or its line, and for nothing else.
  private static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\u{07}": result += "\\a"
      case "\u{08}": result += "\\b"
      case "\u{0B}": result += "\\v"
      case "\u{0C}": result += "\\f"
      case "\n": result += "\\n"
      case "\r": result += "\\r"
      case "\t": result += "\\t"
      case "\\": result += "\\\\"
      case "\"": result += "\\\""
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result + "\""
  }
}
