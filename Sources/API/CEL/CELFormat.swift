/// What `'…'.format([…])` is made of.
enum CELFormat {
  enum Verb: Character, Sendable {
    case string = "s"
    case decimal = "d"
    case fixed = "f"
    case scientific = "e"
    case binary = "b"
    case octal = "o"
    case hexadecimal = "x"
    case capitalHexadecimal = "X"

    /// Whether a value of a type may become text like this.
    func takes(_ type: CELType) -> Bool {
      if type == .dyn || type == .error { return true }
      switch (self, type) {
      case (.string, .null), (.string, .bool), (.string, .int), (.string, .uint),
        (.string, .double), (.string, .string), (.string, .bytes), (.string, .duration),
        (.string, .timestamp), (.string, .list), (.string, .map), (.string, .type),
        (.decimal, .int), (.decimal, .uint), (.octal, .int), (.octal, .uint), (.binary, .int),
        (.binary, .uint), (.binary, .bool),
        // Of texts `NaN` and `Infinity` are numbers.
        (.fixed, .double), (.fixed, .string), (.scientific, .double), (.scientific, .string),
        (.hexadecimal, .int), (.hexadecimal, .uint), (.hexadecimal, .string),
        (.hexadecimal, .bytes), (.capitalHexadecimal, .int), (.capitalHexadecimal, .uint),
        (.capitalHexadecimal, .string), (.capitalHexadecimal, .bytes):
        return true
      default: return false
      }
    }

    var demand: String {
      switch self {
      case .string:
        "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, "
          + "durations, and timestamps"
      case .decimal: "decimal clause can only be used on integers"
      case .fixed: "fixed-point clause can only be used on doubles"
      case .scientific: "scientific clause can only be used on doubles"
      case .binary: "only integers and bools can be formatted as binary"
      case .octal: "octal clause can only be used on integers"
      case .hexadecimal, .capitalHexadecimal:
        "only integers, byte buffers, and strings can be formatted as hex"
      }
    }
  }

  struct Clause: Sendable {
    var verb: Verb
    /// Digits after the point.
    var precision = 6
  }

  enum Piece: Sendable {
    case text(String)
    case clause(Clause)
    /// Nothing comes after it.
    case problem(String)
  }

  static func pieces(of template: String) -> [Piece] {
    var pieces: [Piece] = []
    var rest = Substring(template)
    while !rest.isEmpty {
      let text = rest.prefix { $0 != "%" }
      if !text.isEmpty { pieces.append(.text(String(text))) }
      rest = rest.dropFirst(text.count)
      guard rest.popFirst() != nil else { break }
      if rest.first == "%" {
        rest.removeFirst()
        pieces.append(.text("%"))
        continue
      }
      guard !rest.isEmpty else { return pieces + [.problem("unexpected end of string")] }
      let piece = clause(&rest)
      pieces.append(piece)
      if case .problem = piece { break }
    }
    return pieces
  }

  private static func clause(_ rest: inout Substring) -> Piece {
    func problem(_ message: String) -> Piece {
      .problem("could not parse formatting clause: \(message)")
    }
    var precision = 6
    if rest.first == "." {
      rest.removeFirst()
      let digits = rest.prefix { $0.isASCII && $0.isNumber }
      rest = rest.dropFirst(digits.count)
      guard !rest.isEmpty else {
        return problem("error while parsing precision: could not find end of precision specifier")
      }
      guard let number = Int(digits) else {
        return problem(
          "error while parsing precision: error while converting precision to integer: strconv.Atoi: "
            + "parsing \"\(digits)\": \(digits.isEmpty ? "invalid syntax" : "value out of range")")
      }
      precision = number
    }
    let letter = rest.removeFirst()
    guard let verb = Verb(rawValue: letter) else {
      return problem("unrecognized formatting clause \"\(letter)\"")
    }
    return .clause(Clause(verb: verb, precision: precision))
  }
}
