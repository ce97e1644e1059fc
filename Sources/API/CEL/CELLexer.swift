/// Cuts an expression into tokens.
struct CELLexer {
  enum Token: Sendable, Equatable {
    case identifier(String)
    case int(Int64)
    /// 2^63, which only a minus in front makes a number.
    case intMinimum
    case uint(UInt64)
    case double(Double)
    case string(String)
    case bytes([UInt8])
    case symbol(String)
    case end
  }

  let text: [Character]
  private(set) var position = 0
  /// What is no part of any token was passed over.
  var findings: [CELProblem.Finding] = []

  init(_ source: String) { text = Array(source) }

  private func peek(_ distance: Int = 0) -> Character? {
    position + distance < text.count ? text[position + distance] : nil
  }

  private mutating func note(_ message: String, at offset: Int) {
    findings.append(CELProblem.Finding(message: message, offset: offset))
  }

  /// Passes over what began like a token and did not go on like one.
  private mutating func passOver(from start: Int, through end: Int) {
    let end = min(end + 1, text.count)
    let names: [Character: String] = ["\n": "\\n", "\t": "\\t", "\r": "\\r"]
    let shown = text[start..<end].map { names[$0] ?? String($0) }.joined()
    note("Syntax error: token recognition error at: '\(shown)'", at: start)
    position = end
  }

  private static let symbols = [
    "==", "!=", "<=", ">=", "&&", "||", "<", ">", "+", "-", "*", "/", "%", "!", "?", ":", ".",
    ",", "(", ")", "[", "]", "{", "}",
  ]

  mutating func next() -> (token: Token, offset: Int) {
    while true {
      skipSpace()
      let start = position
      guard let character = peek(), findings.count <= CELProblem.maximumShown else {
        return (.end, start)
      }
      if character.isQuote || "rRbB".contains(character) {
        let found = findings.count
        if let quoted = quoted() { return (quoted, start) }
        if findings.count > found { continue }
      }
      if character == "_" || character.isASCII && character.isLetter {
        var name = ""
        while let part = peek(), part == "_" || part.isASCII && (part.isLetter || part.isNumber) {
          name.append(part)
          position += 1
        }
        return (.identifier(name), start)
      }
      if character.isDigit || character == "." && peek(1)?.isDigit ?? false {
        return (number(), start)
      }
      for symbol in Self.symbols where text[position...].starts(with: symbol) {
        position += symbol.count
        return (.symbol(symbol), start)
      }
      // Of these only two together are an operator.
      passOver(from: start, through: "=&|".contains(character) ? start + 1 : start)
    }
  }

  private mutating func skipSpace() {
    while let character = peek() {
      if character.isWhitespace {
        position += 1
      } else if character == "/", peek(1) == "/" {
        position = text[position...].firstIndex(of: "\n") ?? text.count
      } else {
        return
      }
    }
  }

  /// Takes as many digits as there are.
  private mutating func digits(_ isDigit: (Character) -> Bool = { $0.isDigit }) -> String {
    var digits = ""
    while let digit = peek(), isDigit(digit) {
      digits.append(digit)
      position += 1
    }
    return digits
  }

  private mutating func number() -> Token {
    let start = position
    var radix = 10
    var text: String
    if peek() == "0", peek(1) == "x", peek(2)?.isHexDigit ?? false {
      position += 2
      radix = 16
      text = digits(\.isHexDigit)
    } else {
      text = digits()
      if let double = double(&text) {
        if double.isFinite { return .double(double) }
        note("invalid double literal", at: start)
        return .double(0)
      }
    }
    let value = UInt64(text, radix: radix)
    if peek() == "u" || peek() == "U" {
      position += 1
      if value == nil { note("invalid uint literal", at: start) }
      return .uint(value ?? 0)
    }
    if value == 1 << 63 { return .intMinimum }
    guard let number = value.flatMap({ Int64(exactly: $0) }) else {
      note("invalid int literal", at: start)
      return .int(0)
    }
    return .int(number)
  }

  /// What makes whole digits a number with a fraction or an exponent; `nil` where nothing does.
  private mutating func double(_ text: inout String) -> Double? {
    var isDouble = false
    if peek() == ".", peek(1)?.isDigit ?? false {
      isDouble = true
      position += 1
      text += "." + digits()
    }
    if peek() == "e" || peek() == "E" {
      let hasSign = peek(1) == "+" || peek(1) == "-"
      if peek(hasSign ? 2 : 1)?.isDigit ?? false {
        isDouble = true
        text += "e" + (peek(1) == "-" ? "-" : "")
        position += hasSign ? 2 : 1
        text += digits()
      }
    }
    guard isDouble else { return nil }
    return Double(text.hasPrefix(".") ? "0" + text : text) ?? .infinity
  }

  // MARK: Texts

  /// Text in one or three quotes, raw or with escapes, or bytes. `nil` where there is none, or none that ends.
  private mutating func quoted() -> Token? {
    let start = position
    var index = position
    var isRaw = false
    var isBytes = false
    while index < text.count, index - position < 2, "rRbB".contains(text[index]) {
      if "rR".contains(text[index]) { isRaw = true } else { isBytes = true }
      index += 1
    }
    guard index < text.count, text[index].isQuote else { return nil }
    let quote = text[index]
    let isTriple = index + 2 < text.count && text[index + 1] == quote && text[index + 2] == quote
    let first = index
    index += isTriple ? 3 : 1
    var bytes: [UInt8] = []
    while index < text.count {
      let character = text[index]
      if character == quote {
        let isEnd =
          !isTriple
          || index + 2 < text.count && text[index + 1] == quote
            && text[index + 2] == quote
        if isEnd {
          position = index + (isTriple ? 3 : 1)
          return isBytes ? .bytes(bytes) : .string(String(decoding: bytes, as: UTF8.self))
        }
      }
      if character == "\n", !isTriple { break }
      if character == "\\", !isRaw {
        guard escape(&index, isBytes: isBytes, into: &bytes, start: start) else { break }
        continue
      }
      bytes.append(contentsOf: String(character).utf8)
      index += 1
    }
    if first > start {
      // The letter in front is a name of its own then.
      return nil
    }
    if isTriple {
      position = start + 2
      return .string("")
    }
    passOver(from: start, through: index)
    return nil
  }

  private static let escapes: [Character: UInt8] = [
    "a": 7, "b": 8, "f": 12, "n": 10, "r": 13, "t": 9, "v": 11, "\\": 92, "'": 39, "\"": 34,
    "`": 96, "?": 63,
  ]

  /// - Parameter index: of the backslash; left after the escape, or at what can't stand in one.
  private mutating func escape(
    _ index: inout Int, isBytes: Bool, into bytes: inout [UInt8], start: Int
  ) -> Bool {
    index += 1
    guard index < text.count else { return false }
    let letter = text[index]
    if let byte = Self.escapes[letter] {
      index += 1
      bytes.append(byte)
      return true
    }
    let counts: [Character: Int] = ["x": 2, "X": 2, "u": 4, "U": 8]
    var digits = ""
    if counts[letter] == nil {
      guard ("0"..."3").contains(letter) else { return false }
      digits.append(letter)
    }
    let radix = counts[letter] == nil ? 8 : 16
    for _ in 0..<(counts[letter] ?? 2) {
      index += 1
      guard index < text.count, Int(String(text[index]), radix: radix) != nil else { return false }
      digits.append(text[index])
    }
    index += 1
    let value = UInt32(digits, radix: radix) ?? 0
    if isBytes, letter != "u", letter != "U" {
      bytes.append(UInt8(truncatingIfNeeded: value))
    } else if let scalar = Unicode.Scalar(value), !isBytes {
      bytes.append(contentsOf: String(Character(scalar)).utf8)
    } else {
      note("unable to unescape string", at: start)
    }
    return true
  }
}

extension Character {
  fileprivate var isDigit: Bool { ("0"..."9").contains(self) }
  fileprivate var isQuote: Bool { self == "\"" || self == "'" }
}
