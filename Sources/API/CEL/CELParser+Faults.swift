// What is said of text that is no expression, and how far it is read all the same.
extension CELParser {
  /// Nothing more can be made of the text. What is wrong is among the lexer's findings.
  struct Abandoned: Error {}

  /// What may stand in a place.
  enum Expected {
    case end
    /// The beginning of an expression, or one of some symbols.
    case expression(or: String? = nil)
    case symbol(String)
    case symbols(String, String)

    /// In the order of upstream's grammar.
    private static let beginnings = [
      "'['", "'{'", "'('", "')'", "'.'", "'-'", "'!'", "'?'", "'true'", "'false'", "'null'",
      "NUM_FLOAT", "NUM_INT", "NUM_UINT", "STRING", "BYTES", "IDENTIFIER",
    ]

    var text: String {
      switch self {
      case .end: return "<EOF>"
      case .symbol(let symbol): return "'\(symbol)'"
      case .symbols(let one, let other): return "{'\(one)', '\(other)'}"
      case .expression(let other):
        let others = ["')'", "'?'"].filter { $0 != other.map { "'\($0)'" } }
        return "{" + Self.beginnings.filter { !others.contains($0) }.joined(separator: ", ") + "}"
      }
    }

    func accepts(_ token: CELLexer.Token) -> Bool {
      switch self {
      case .end: return token == .end
      case .symbol(let symbol): return token == .symbol(symbol)
      case .symbols(let one, let other): return token == .symbol(one) || token == .symbol(other)
      case .expression(let other):
        switch token {
        case .end, .identifier("in"): return false
        case .symbol(let symbol): return ["[", "{", "(", ".", "-", "!", other].contains(symbol)
        default: return true
        }
      }
    }

    /// Whether a token may come right after the one symbol that is missing.
    func isFollowed(by token: CELLexer.Token) -> Bool {
      switch (self, token) {
      case (.symbol(")"), .end), (.symbol("]"), .end): true
      case (.symbol(":"), _): Self.expression().accepts(token)
      default: false
      }
    }
  }

  mutating func note(_ message: String, at offset: Int) {
    lexer.findings.append(CELProblem.Finding(message: message, offset: offset))
  }

  mutating func abandon(_ message: String, at offset: Int) throws(Abandoned) -> Never {
    note(message, at: offset)
    throw Abandoned()
  }

  /// Says what is wrong with a token, and goes on as upstream: without one that is too much, or as if one that is
  /// missing were there.
  mutating func fault(_ expected: Expected) throws(Abandoned) {
    var ahead = lexer
    let next = ahead.next().token
    let shown = "'\(tokenText)'"
    if token != .end, expected.accepts(next) {
      note("Syntax error: extraneous input \(shown) expecting \(expected.text)", at: offset)
      advance()
    } else if expected.isFollowed(by: token) {
      note("Syntax error: missing \(expected.text) at \(shown)", at: offset)
    } else {
      try abandon(
        "Syntax error: mismatched input \(shown) expecting \(expected.text)", at: offset)
    }
  }

  /// The token as it stands in the text.
  var tokenText: String {
    token == .end ? "<EOF>" : String(lexer.text[offset..<max(offset, lexer.position)])
  }
}
