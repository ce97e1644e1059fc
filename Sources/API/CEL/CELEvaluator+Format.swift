import JSONDocument
import KubernetesCore

// Values as text.
extension CELEvaluator {
  /// More digits than any number has.
  private static let maximumPrecision = 1100

  /// `'%s has %d'.format([name, count])`.
  mutating func formatted(_ template: String, _ arguments: [CELValue]) throws(CELError) -> String {
    var result = ""
    var next = 0
    for piece in CELFormat.pieces(of: template) {
      switch piece {
      case .text(let text): result += text
      case .problem(let message): throw CELError(message: message)
      case .clause(let clause):
        guard next < arguments.count else {
          throw CELError(message: "index \(next) out of range")
        }
        result += try text(arguments[next], clause)
        next += 1
      }
    }
    return result
  }

  private mutating func text(_ value: CELValue, _ clause: CELFormat.Clause) throws(CELError)
    -> String
  {
    func digits(_ radix: Int, isCapital: Bool = false) -> String? {
      switch value {
      case .int(let number): String(number, radix: radix, uppercase: isCapital)
      case .uint(let number): String(number, radix: radix, uppercase: isCapital)
      default: nil
      }
    }
    let found: String?
    switch clause.verb {
    case .string: return try text(value)
    case .decimal: found = digits(10)
    case .octal: found = digits(8)
    case .binary:
      if case .bool(let flag) = value { return flag ? "1" : "0" }
      found = digits(2)
    case .hexadecimal, .capitalHexadecimal:
      let isCapital = clause.verb == .capitalHexadecimal
      switch value {
      case .string(let text): found = Self.hexadecimal(Array(text.utf8), isCapital)
      case .bytes(let bytes): found = Self.hexadecimal(bytes, isCapital)
      default: found = digits(16, isCapital: isCapital)
      }
    case .fixed:
      found = Self.number(value).map {
        GoNumber.grouped($0, places: min(clause.precision, Self.maximumPrecision))
      }
    case .scientific: found = Self.number(value).map(GoNumber.scientific)
    }
    guard let found else {
      throw CELError(
        message: "error during formatting: \(clause.verb.demand), was given \(value.typeName)")
    }
    return found
  }

  private static func number(_ value: CELValue) -> Double? {
    switch value {
    case .double(let number): number
    case .string("NaN"): .nan
    case .string("Infinity"): .infinity
    case .string("-Infinity"): -.infinity
    default: nil
    }
  }

  private static func hexadecimal(_ bytes: [UInt8], _ isCapital: Bool) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16, uppercase: isCapital) }.joined()
  }

  /// A value as text, at the cost of a step for ten bytes.
  mutating func text(_ value: CELValue) throws(CELError) -> String {
    let allowed = max(0, budget) * 10
    var bytesLeft = allowed
    let text = Self.text(value, &bytesLeft)
    guard bytesLeft >= 0 else { throw Self.exhausted }
    try spend((allowed - bytesLeft) / 10)
    guard let text else {
      throw CELError(
        message:
          "error during formatting: \(CELFormat.Verb.string.demand), was given \(value.typeName)")
    }
    return text
  }

  /// A value as text, as messages show it: cut short where no message could be so long.
  static func text(_ value: CELValue) -> String {
    var bytesLeft = 1 << 20
    return text(value, &bytesLeft) ?? value.typeName
  }

  /// `nil` for what has no text.
  private static func text(_ value: CELValue, _ bytesLeft: inout Int) -> String? {
    switch value {
    case .list, .elements, .map, .members: return inner(value, &bytesLeft)
    default: break
    }
    let text = plainText(value)
    bytesLeft -= text?.utf8.count ?? 0
    return text
  }

  /// What stands in a list or a map is written as an expression would have it.
  private static func inner(_ value: CELValue, _ bytesLeft: inout Int) -> String? {
    // Lists and maps may hold one value many times, and that others.
    guard bytesLeft >= 0 else { return "" }
    bytesLeft -= 2
    switch value {
    case .list, .elements:
      var parts: [String] = []
      for element in value.elements ?? [] {
        guard let part = inner(element, &bytesLeft) else { return nil }
        parts.append(part)
      }
      return "[" + parts.joined(separator: ", ") + "]"
    case .map, .members:
      var parts: [(name: String, text: String)] = []
      for key in value.keys ?? [] {
        guard let name = inner(key, &bytesLeft),
          let text = inner(value.member(key) ?? .null, &bytesLeft)
        else { return nil }
        parts.append((name, text))
      }
      return "{"
        + parts.sorted { $0.name < $1.name }.map { "\($0.name):\($0.text)" }.joined(separator: ", ")
        + "}"
    case .string(let text):
      bytesLeft -= text.utf8.count
      return GoFormat.quoted(text)
    case .double(let number): return GoNumber.fixed(number, places: 6)
    case .bytes: return plainText(value).map { "b" + GoFormat.quoted($0) }
    case .duration, .timestamp:
      let name = if case .duration = value { "duration" } else { "timestamp" }
      return plainText(value).map { "\(name)(\(GoFormat.quoted($0)))" }
    default: return text(value, &bytesLeft)
    }
  }

  /// That of a value without parts.
  private static func plainText(_ value: CELValue) -> String? {
    switch value {
    case .null: return "null"
    case .bool(let flag): return flag ? "true" : "false"
    case .int(let number): return String(number)
    case .uint(let number): return String(number)
    case .double(let number): return GoNumber.shortest(number)
    case .string(let text): return text
    case .bytes(let bytes): return String(validating: bytes, as: UTF8.self)
    case .duration(let duration): return duration.description
    case .timestamp(let time):
      let text = time.microseconds % 1_000_000 == 0 ? time.rfc3339() : time.rfc3339Micro()
      guard let point = text.firstIndex(of: ".") else { return text }
      let fraction = text[point...].dropLast().reversed().drop { $0 == "0" }.reversed()
      return text[..<point] + String(fraction) + "Z"
    case .type(let name): return name
    default: return nil
    }
  }
}
