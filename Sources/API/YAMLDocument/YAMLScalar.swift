import JSONDocument

/// The type and value of a scalar in YAML 1.1, as go-yaml v2 resolves it.
enum YAMLScalar: Equatable {
  case null
  case bool(Bool)
  case int(Int64)
  /// An integer above `Int64.max`.
  case unsigned(UInt64)
  case float(Double)
  case string(String)

  init(plain text: String) {
    switch text {
    case "", "~", "null", "Null", "NULL": self = .null
    case "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON": self = .bool(true)
    case "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF":
      self = .bool(false)
    case ".nan", ".NaN", ".NAN": self = .float(.nan)
    case ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF": self = .float(.infinity)
    case "-.inf", "-.Inf", "-.INF": self = .float(-.infinity)
    default: self = Self.number(text) ?? .string(text)
    }
  }

  /// Whether a text is read as a string even without quotes.
  static func isWord(_ text: String) -> Bool { YAMLScalar(plain: text) == .string(text) }

  /// The name of the type's standard tag, such as `int`.
  var tagName: String {
    switch self {
    case .null: "null"
    case .bool: "bool"
    case .int, .unsigned: "int"
    case .float: "float"
    case .string: "str"
    }
  }

  /// The value after upstream has written it as JSON and parsed that; nil if it is not finite.
  var json: JSONValue? {
    switch self {
    case .null: return .null
    case .bool(let flag): return .bool(flag)
    case .int(let number): return .int(number)
    case .unsigned(let number): return .double(Double(number))
    case .string(let text): return .string(text)
    case .float(let number):
      guard number.isFinite else { return nil }
      // A whole number is written without a fraction, and so becomes an integer.
      guard number == number.rounded(), abs(number) < 1e19 else { return .double(number) }
      return Int64(DecimalDigits(number.description).fixed).map { .int($0) } ?? .double(number)
    }
  }

  /// The string that the scalar becomes as a key in JSON; nil if it cannot be one.
  var keyName: String? {
    switch self {
    case .null: return nil
    case .bool(let flag): return String(flag)
    case .int(let number): return String(number)
    case .unsigned(let number): return String(number)
    case .string(let text): return text
    case .float(let number):
      let single = Float(number)
      if single.isFinite { return DecimalDigits(single.description).general }
      return single.isNaN ? ".nan" : single < 0 ? "-.inf" : ".inf"
    }
  }

  private static func number(_ text: String) -> YAMLScalar? {
    guard let first = text.utf8.first,
      first == UInt8(ascii: "+") || first == UInt8(ascii: "-") || first == UInt8(ascii: ".")
        || isDigit(first)
    else { return nil }
    var plain = text
    if text.utf8.contains(UInt8(ascii: "_")) {
      // After a leading dot, Go's own syntax applies: an underscore stands only between digits.
      let groups = text.utf8.split(separator: UInt8(ascii: "_"), omittingEmptySubsequences: false)
      let separatesDigits = zip(groups, groups.dropFirst()).allSatisfy {
        isDigit($0.last ?? 0) && isDigit($1.first ?? 0)
      }
      guard first != UInt8(ascii: ".") || separatesDigits else { return nil }
      plain = String(decoding: groups.joined(), as: UTF8.self)
    }
    if let number = integer(plain) { return number }
    guard isDecimal(plain), let number = Double(plain), number.isFinite else { return nil }
    return .float(number)
  }

  /// Digits with a sign, and Go's prefixes for other bases; a leading zero means octal.
  private static func integer(_ text: String) -> YAMLScalar? {
    // go-yaml also takes a sign after this one prefix.
    if text.hasPrefix("0b"), let number = Int64(text.dropFirst(2), radix: 2) { return .int(number) }
    let sign = text.prefix(1).filter { $0 == "-" || $0 == "+" }
    var digits = text.dropFirst(sign.count)
    var radix = 10
    if digits.count > 1, digits.first == "0" {
      switch digits.dropFirst().first {
      case "x", "X": radix = 16
      case "o", "O": radix = 8
      case "b", "B": radix = 2
      default: radix = 0
      }
      digits = digits.dropFirst(radix == 0 ? 1 : 2)
      if radix == 0 { radix = 8 }
    }
    guard digits.first != "+", digits.first != "-" else { return nil }
    if let number = Int64(sign + digits, radix: radix) { return .int(number) }
    return sign.isEmpty ? UInt64(digits, radix: radix).map { .unsigned($0) } : nil
  }

  private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

  /// `[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?`
  private static func isDecimal(_ text: String) -> Bool {
    var rest = Substring(text).utf8
    func skipDigits() -> Int {
      let count = rest.prefix(while: isDigit).count
      rest = rest.dropFirst(count)
      return count
    }
    func skip(_ bytes: [UInt8]) -> Bool {
      guard let first = rest.first, bytes.contains(first) else { return false }
      rest = rest.dropFirst()
      return true
    }
    _ = skip([UInt8(ascii: "-"), UInt8(ascii: "+")])
    let whole = skipDigits()
    if skip([UInt8(ascii: ".")]) {
      guard skipDigits() > 0 || whole > 0 else { return false }
    } else if whole == 0 {
      return false
    }
    if skip([UInt8(ascii: "e"), UInt8(ascii: "E")]) {
      _ = skip([UInt8(ascii: "-"), UInt8(ascii: "+")])
      guard skipDigits() > 0 else { return false }
    }
    return rest.isEmpty
  }
}
