// Calls that are taken for what they stand for.
extension CELParser {
  /// The name under which a macro has something; `nil` where something else stands there.
  private mutating func name(
    _ expression: CELExpression, otherwise message: String = "argument must be a simple name"
  ) -> String? {
    if case .identifier(let name, _) = expression { return name }
    note(message, at: expression.position.offset)
    return nil
  }

  /// A call on a value: a macro where the name and the number of arguments are those of one.
  mutating func memberCall(
    _ function: String, _ target: CELExpression, _ arguments: [CELExpression],
    _ position: CELExpression.Position
  ) -> CELExpression {
    let plain = CELExpression.call(function, target: target, arguments, position)
    if case .identifier(let space, _) = target {
      // Functions of namespaces, e.g. `optional.of`, are told apart by their target.
      if CELSignatures.all["\(space).\(function)"] != nil {
        return .call("\(space).\(function)", target: nil, arguments, position)
      }
      if space == "cel", function == "bind", arguments.count == 3 {
        guard let name = name(arguments[0]) else { return plain }
        return .comprehension(
          .bind, range: arguments[1], names: [name], filter: nil, body: arguments[2], position)
      }
    }
    var names = 1
    var message = "argument must be a simple name"
    let macro: CELExpression.Macro
    switch (function, arguments.count) {
    case ("all", 2): macro = .all
    case ("exists", 2): macro = .exists
    case ("exists_one", 2): macro = .existsOne
    case ("filter", 2), ("map", 2), ("map", 3):
      macro = function == "map" ? .map : .filter
      message = "argument is not an identifier"
    case ("optMap", 2), ("optFlatMap", 2):
      macro = function == "optMap" ? .optionalMap : .optionalFlatMap
      message = "\(function)() variable name must be a simple identifier"
    case ("all", 3), ("exists", 3), ("existsOne", 3), ("exists_one", 3), ("transformList", 3...4),
      ("transformMap", 3...4), ("transformMapEntry", 3...4):
      names = 2
      macro = CELExpression.Macro(rawValue: function) ?? .existsOne
    default: return plain
    }
    guard let first = name(arguments[0], otherwise: message) else { return plain }
    var bound = [first]
    if names == 2 {
      guard let second = name(arguments[1]) else { return plain }
      if second == first {
        note("duplicate variable name: \(first)", at: arguments[1].position.offset)
      }
      bound.append(second)
    }
    return .comprehension(
      macro, range: target, names: bound,
      filter: arguments.count > names + 1 ? arguments[names] : nil,
      body: arguments[arguments.count - 1], position)
  }
}
