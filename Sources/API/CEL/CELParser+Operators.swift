// Operators, those that bind least first.
extension CELParser {
  mutating func or() throws(Abandoned) -> CELExpression {
    let first = try and()
    guard token == .symbol("||") else { return first }
    var chain = Chain(function: "_||_", first: first, height: height)
    while token == .symbol("||") {
      let position = place
      advance()
      chain.append(try and(), position, height: height)
    }
    return try balanced(chain)
  }

  private mutating func and() throws(Abandoned) -> CELExpression {
    let first = try relation()
    guard token == .symbol("&&") else { return first }
    var chain = Chain(function: "_&&_", first: first, height: height)
    while token == .symbol("&&") {
      let position = place
      advance()
      chain.append(try relation(), position, height: height)
    }
    return try balanced(chain)
  }

  /// Terms with one logical operator between them. There may be thousands, so that they become a balanced
  /// tree, as upstream.
  private struct Chain {
    let function: String
    var terms: [CELExpression]
    var positions: [CELExpression.Position] = []
    /// Of the highest term.
    var height: Int

    init(function: String, first: CELExpression, height: Int) {
      self.function = function
      terms = [first]
      self.height = height
    }

    mutating func append(
      _ term: CELExpression, _ position: CELExpression.Position, height: Int
    ) {
      terms.append(term)
      positions.append(position)
      self.height = max(self.height, height)
    }

    /// The tree of the operators from `low` to `high` and the terms around them.
    func tree(_ low: Int, _ high: Int) -> CELExpression {
      let middle = (low + high + 1) / 2
      let left = middle == low ? terms[middle] : tree(low, middle - 1)
      let right = middle == high ? terms[middle + 1] : tree(middle + 1, high)
      return .call(function, target: nil, [left, right], positions[middle])
    }
  }

  private mutating func balanced(_ chain: Chain) throws(Abandoned) -> CELExpression {
    height = chain.height + Int.bitWidth - chain.positions.count.leadingZeroBitCount
    try check(height, atMost: Self.maximumHeight)
    return chain.tree(0, chain.positions.count - 1)
  }

  private mutating func relation() throws(Abandoned) -> CELExpression {
    var left = try sum()
    while true {
      let (position, leftHeight) = (place, height)
      let function: String
      switch token {
      case .symbol(let symbol) where ["==", "!=", "<", "<=", ">", ">="].contains(symbol):
        function = "_\(symbol)_"
      case .identifier("in"): function = "@in"
      default: return left
      }
      advance()
      let right = try sum()
      try rise(above: leftHeight)
      left = .call(function, target: nil, [left, right], position)
    }
  }

  private mutating func sum() throws(Abandoned) -> CELExpression {
    var left = try product()
    while case .symbol(let symbol) = token, symbol == "+" || symbol == "-" {
      let (position, leftHeight) = (place, height)
      advance()
      let right = try product()
      try rise(above: leftHeight)
      left = .call("_\(symbol)_", target: nil, [left, right], position)
    }
    return left
  }

  private mutating func product() throws(Abandoned) -> CELExpression {
    var left = try unary()
    while case .symbol(let symbol) = token, ["*", "/", "%"].contains(symbol) {
      let (position, leftHeight) = (place, height)
      advance()
      let right = try unary()
      try rise(above: leftHeight)
      left = .call("_\(symbol)_", target: nil, [left, right], position)
    }
    return left
  }

  private mutating func unary() throws(Abandoned) -> CELExpression {
    let position = place
    if token == .symbol("!") {
      var count = 0
      while take("!") { count += 1 }
      let operand = try member()
      if count % 2 == 0 { return operand }
      try rise()
      return .call("!_", target: nil, [operand], position)
    }
    if token == .symbol("-") {
      var count = 0
      while take("-") { count += 1 }
      height = 1
      if count == 1, let number = negativeLiteral {
        advance()
        return try suffixes(of: .literal(number, position))
      }
      let operand = try member()
      if count % 2 == 0 { return operand }
      try rise()
      return .call("-_", target: nil, [operand], position)
    }
    return try member()
  }

  /// What the token stands for behind a minus, if it is a number.
  private var negativeLiteral: CELValue? {
    switch token {
    case .intMinimum: .int(.min)
    case .int(let value): .int(-value)
    case .double(let value): .double(-value)
    default: nil
    }
  }
}
