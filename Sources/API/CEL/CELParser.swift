/// Parses expressions by descent, and takes macros for what they stand for.
package struct CELParser {
  private let source: String
  var lexer: CELLexer
  private(set) var token: CELLexer.Token = .end
  private(set) var offset = 0
  private var depth = 0
  /// Levels of the expression that was read last.
  var height = 0
  /// What else than an expression may stand in the place that is read next.
  private var alternative: String?
  /// Of parentheses: each takes some 3 KiB of the stack, and threads of the pool have 512 KiB.
  static let maximumDepth = 120
  /// Of an expression, which all that is done with it recurses over: upstream's bound.
  static let maximumHeight = 250
  /// Upstream's bound, in code points.
  static let maximumSize = 100_000
  private static let reserved: Set<String> = [
    "as", "break", "const", "continue", "else", "for", "function", "if", "import", "let", "loop",
    "package", "namespace", "return", "var", "void", "while",
  ]

  private init(_ source: String) {
    self.source = source
    lexer = CELLexer(source)
  }

  package static func parse(_ source: String) throws(CELProblem) -> CELExpression {
    if source.utf8.count > maximumSize {
      let size = source.unicodeScalars.count
      guard size <= maximumSize else {
        // Without the source, which nobody wants to see in a message.
        throw CELProblem(
          message: "expression code point size exceeds limit: size: \(size), limit \(maximumSize)",
          offset: 0, source: "")
      }
    }
    var parser = CELParser(source)
    parser.advance()
    do throws(Abandoned) {
      let expression = try parser.expression()
      if parser.token != .end { try parser.fault(.end) }
      if parser.lexer.findings.isEmpty { return expression }
    } catch {
      // What comes after it may have more that is no token.
      while parser.token != .end { parser.advance() }
    }
    throw CELProblem(parser.lexer.findings, source: source)
  }

  mutating func advance() {
    (token, offset) = lexer.next()
  }

  mutating func take(_ symbol: String) -> Bool {
    guard token == .symbol(symbol) else { return false }
    advance()
    return true
  }

  private mutating func expect(_ symbol: String, or other: String? = nil) throws(Abandoned) {
    if take(symbol) { return }
    try fault(other.map { .symbols(symbol, $0) } ?? .symbol(symbol))
    _ = take(symbol)
  }

  var place: CELExpression.Position { .init(offset: offset) }

  mutating func check(_ levels: Int, atMost limit: Int) throws(Abandoned) {
    guard levels <= limit else {
      try abandon("expression recursion limit exceeded: \(limit)", at: offset)
    }
  }

  /// Puts a level above the expression that was read last and one of another height. Called before the
  /// expression is made: one that is too high could not even be released.
  mutating func rise(above other: Int = 0) throws(Abandoned) {
    height = max(height, other) + 1
    try check(height, atMost: Self.maximumHeight)
  }

  private mutating func expression() throws(Abandoned) -> CELExpression {
    depth += 1
    defer { depth -= 1 }
    try check(depth, atMost: Self.maximumDepth)
    let condition = try or()
    let position = place
    guard take("?") else { return condition }
    var tallest = height
    let first = try or()
    tallest = max(tallest, height)
    try expect(":")
    let second = try expression()
    try rise(above: tallest)
    return .call("_?_:_", target: nil, [condition, first, second], position)
  }

  mutating func member() throws(Abandoned) -> CELExpression {
    try suffixes(of: try primary())
  }

  mutating func suffixes(of start: CELExpression) throws(Abandoned) -> CELExpression {
    var operand = start
    while true {
      let (position, operandHeight) = (place, height)
      if take(".") {
        let isOptional = take("?")
        let name = try memberName()
        let bracket = place
        if !isOptional, take("(") {
          let arguments = try arguments()
          try rise(above: operandHeight)
          operand = memberCall(name, operand, arguments, bracket)
        } else {
          try rise()
          operand = .select(
            operand, field: name, test: false, optional: isOptional, position)
        }
      } else if take("[") {
        let isOptional = take("?")
        alternative = "?"
        let index = try expression()
        try expect("]")
        try rise(above: operandHeight)
        operand = .index(operand, index, optional: isOptional, position)
      } else if token == .symbol("{"), let name = Self.qualifiedName(operand) {
        advance()
        let fields = try fields()
        try rise(above: operandHeight)
        operand = .structure(name, fields, position)
      } else {
        return operand
      }
    }
  }

  private mutating func memberName() throws(Abandoned) -> String {
    guard case .identifier(let name) = token, name != "in" else {
      try abandon(
        "Syntax error: no viable alternative at input '.\(token == .end ? "" : tokenText)'",
        at: offset)
    }
    if ["true", "false", "null"].contains(name) {
      try abandon("Syntax error: mismatched input '\(name)' expecting IDENTIFIER", at: offset)
    }
    advance()
    return name
  }

  /// The name that identifiers with dots between them make.
  private static func qualifiedName(_ expression: CELExpression) -> String? {
    switch expression {
    case .identifier(let name, _): return name
    case .select(let operand, let field, false, false, _):
      return qualifiedName(operand).map { "\($0).\(field)" }
    default: return nil
    }
  }

  private mutating func fields() throws(Abandoned)
    -> [(field: String, value: CELExpression, optional: Bool)]
  {
    var fields: [(field: String, value: CELExpression, optional: Bool)] = []
    var tallest = 0
    defer { height = tallest }
    while !take("}") {
      let isOptional = take("?")
      guard case .identifier(let name) = token else {
        try abandon(
          "Syntax error: mismatched input '\(tokenText)' expecting {'}', ',', '?', IDENTIFIER, "
            + "ESC_IDENTIFIER}", at: offset)
      }
      advance()
      try expect(":")
      fields.append((name, try expression(), isOptional))
      tallest = max(tallest, height)
      if take(",") { continue }
      try expect("}", or: ",")
      break
    }
    return fields
  }

  private mutating func arguments() throws(Abandoned) -> [CELExpression] {
    var arguments: [CELExpression] = []
    var tallest = 0
    defer { height = tallest }
    if take(")") { return arguments }
    alternative = ")"
    repeat {
      arguments.append(try expression())
      tallest = max(tallest, height)
    } while take(",")
    try expect(")")
    return arguments
  }

  /// What stands between brackets, with commas between and perhaps after.
  private mutating func elements(
    until end: String, _ element: (inout CELParser, _ isOptional: Bool) throws(Abandoned) -> Void
  ) throws(Abandoned) {
    var tallest = 0
    var isFirst = true
    while Expected.expression(or: "?").accepts(token) {
      isFirst = false
      let isOptional = take("?")
      try element(&self, isOptional)
      tallest = max(tallest, height)
      if take(",") { continue }
      try expect(end, or: ",")
      height = tallest
      return try rise()
    }
    if isFirst { _ = take(",") }
    try expect(end)
    height = tallest
    try rise()
  }

  /// What the token stands for, if it is a plain value.
  private var literal: CELValue? {
    switch token {
    case .int(let value): .int(value)
    // Only a minus makes it a number.
    case .intMinimum: .int(0)
    case .uint(let value): .uint(value)
    case .double(let value): .double(value)
    case .string(let value): .string(value)
    case .bytes(let value): .bytes(value)
    default: nil
    }
  }

  private mutating func primary() throws(Abandoned) -> CELExpression {
    let position = place
    let other = alternative
    alternative = nil
    height = 1
    if let value = literal {
      if token == .intMinimum { note("invalid int literal", at: offset) }
      advance()
      return .literal(value, position)
    }
    switch token {
    case .symbol("("):
      advance()
      let inside = try expression()
      try expect(")")
      return inside
    case .symbol("["):
      advance()
      var elements: [(element: CELExpression, optional: Bool)] = []
      try self.elements(until: "]") { (parser, isOptional) throws(Abandoned) in
        elements.append((try parser.expression(), isOptional))
      }
      return .list(elements, position)
    case .symbol("{"):
      advance()
      var entries: [(key: CELExpression, value: CELExpression, optional: Bool)] = []
      try elements(until: "}") { (parser, isOptional) throws(Abandoned) in
        let key = try parser.expression()
        let keyHeight = parser.height
        try parser.expect(":")
        entries.append((key, try parser.expression(), isOptional))
        parser.height = max(parser.height, keyHeight)
      }
      return .map(entries, position)
    case .symbol("."):
      advance()
      return try named(position)
    case .identifier(let name) where name != "in": return try named(position)
    default:
      try fault(.expression(or: other))
      if let other, token == .symbol(other) { throw Abandoned() }
      return try primary()
    }
  }

  private mutating func named(_ position: CELExpression.Position) throws(Abandoned)
    -> CELExpression
  {
    let name = try memberNameOrLiteral()
    switch name {
    case "true", "false": return .literal(.bool(name == "true"), position)
    case "null": return .literal(.null, position)
    default: break
    }
    if Self.reserved.contains(name) { note("reserved identifier: \(name)", at: position.offset) }
    let bracket = place
    guard take("(") else { return .identifier(name, position) }
    let arguments = try arguments()
    try rise()
    guard name == "has", arguments.count == 1 else {
      return .call(name, target: nil, arguments, bracket)
    }
    guard case .select(let operand, let field, false, false, _) = arguments[0] else {
      note("invalid argument to has() macro", at: arguments[0].position.offset)
      return .literal(.bool(false), bracket)
    }
    return .select(operand, field: field, test: true, optional: false, bracket)
  }

  private mutating func memberNameOrLiteral() throws(Abandoned) -> String {
    guard case .identifier(let name) = token, ["true", "false", "null"].contains(name) else {
      return try memberName()
    }
    advance()
    return name
  }
}
