// Lists, maps and what goes through them.
extension CELChecker {
  /// The one type of all, or any.
  private static func common(_ types: [CELType]) -> CELType {
    guard let first = types.first else { return .dyn }
    return types.allSatisfy { $0 == first } ? first : .dyn
  }

  /// The type of an element that is there only if it has a value.
  private mutating func optional(_ type: CELType, _ position: CELExpression.Position) -> CELType {
    switch type {
    case .optional(let inner): return inner
    case .dyn, .error: return type
    default:
      return report("expected type '\(CELType.optional(type))' but found '\(type)'", position)
    }
  }

  mutating func list(_ elements: [(element: CELExpression, optional: Bool)]) -> CELType {
    var types: [CELType] = []
    for (element, isOptional) in elements {
      let type = type(of: element)
      types.append(isOptional ? optional(type, element.position) : type)
    }
    if let odd = strangers(zip(elements.map(\.element), types)).first { doubts.append(odd) }
    return .list(Self.common(types))
  }

  mutating func map(
    _ entries: [(key: CELExpression, value: CELExpression, optional: Bool)],
    _ position: CELExpression.Position
  ) -> CELType {
    var keys: [CELType] = []
    var values: [CELType] = []
    for (key, value, isOptional) in entries {
      var keyType = type(of: key)
      if !keyType.isKey { keyType = report("unsupported key type '\(keyType)'", position) }
      keys.append(keyType)
      let type = type(of: value)
      values.append(isOptional ? optional(type, value.position) : type)
    }
    doubts += strangers(zip(entries.map(\.key), keys))
    doubts += strangers(zip(entries.map(\.value), values))
    return .map(Self.common(keys), Self.common(values))
  }

  /// What is of another type than the first of a literal's parts. For what is made into text they may differ.
  private func strangers(_ parts: some Sequence<(CELExpression, CELType)>) -> [CELProblem.Finding] {
    guard formattedTypes == nil else { return [] }
    var first: CELType?
    var found: [CELProblem.Finding] = []
    for (part, type) in parts where !part.isEmptyLiteral && type != .error {
      guard let expected = first else {
        first = type
        continue
      }
      // What an empty list holds is what its neighbours hold.
      let isOpen = part.hasEmptyLiteral || type == expected
      if !isOpen || !Self.isAssignable(type, expected) {
        found.append(
          CELProblem.Finding(
            message: "expected type '\(expected)' but found '\(type)'", offset: part.position.offset
          ))
      }
    }
    return found
  }

  // MARK: Macros

  mutating func comprehension(
    _ macro: CELExpression.Macro, _ range: CELExpression, _ names: [String],
    _ filter: CELExpression?, _ body: CELExpression, _ position: CELExpression.Position
  ) -> CELType {
    let type = type(of: range)
    let outer = variables
    defer { variables = outer }
    switch macro {
    case .bind:
      if !hasBindings {
        _ = undeclared("cel", .init(offset: position.offset - "cel.bind".count))
        _ = undeclared("bind", position)
        _ = undeclared(names[0], .init(offset: position.offset + 1))
        _ = self.type(of: body)
        return .error
      }
      variables[names[0]] = type
      return self.type(of: body)
    case .optionalMap, .optionalFlatMap: return optional(macro, type, names[0], body, position)
    default: break
    }
    var (key, element) = (CELType.dyn, CELType.dyn)
    switch type {
    case .list(let inner): (key, element) = (.int, inner)
    case .map(let inner, let value): (key, element) = (inner, value)
    case .dyn: break
    default:
      if type != .error {
        report(
          "expression of type '\(type)' cannot be range of a comprehension (must be list, map, or "
            + "dynamic)", range.position)
      }
      (key, element) = (.error, .error)
    }
    // One name stands for the elements of a list, and for the keys of a map.
    var only = element
    if case .map = type { only = key }
    if names.count == 2 {
      variables[names[0]] = key
      variables[names[1]] = element
    } else {
      variables[names[0]] = only
    }
    let result = self.type(of: body)
    var collected = CELType.list(result)
    switch macro {
    case .all, .exists:
      expectBoolean(result, body.position)
      return .bool
    case .existsOne:
      expectCondition(result, deciding: .int, position)
      return .bool
    case .filter:
      collected = .list(only)
      expectCondition(result, deciding: collected, position)
      return collected
    case .transformMap: collected = .map(key, result)
    case .transformMapEntry:
      switch result {
      case .map: collected = result
      case .dyn, .error: collected = .map(.dyn, .dyn)
      default:
        collected = .map(.dyn, .dyn)
        _ = noOverload("cel.@mapInsert", [collected, result], position)
      }
    default: break
    }
    if let filter { expectCondition(self.type(of: filter), deciding: collected, position) }
    return collected
  }

  /// What decides whether an element counts stands in upstream's `_?_:_`.
  private mutating func expectCondition(
    _ type: CELType, deciding result: CELType, _ position: CELExpression.Position
  ) {
    guard ![.bool, .dyn, .error].contains(type) else { return }
    _ = noOverload("_?_:_", [type, result, result], position)
  }

  private mutating func optional(
    _ macro: CELExpression.Macro, _ type: CELType, _ name: String, _ body: CELExpression,
    _ position: CELExpression.Position
  ) -> CELType {
    switch type {
    case .optional(let inner): variables[name] = inner
    case .dyn, .error: variables[name] = type
    default:
      variables[name] = noOverload("hasValue", of: type, [], position)
      _ = noOverload("value", of: type, [], position)
    }
    let result = self.type(of: body)
    if macro == .optionalMap { return .optional(result) }
    switch result {
    case .optional, .dyn, .error: return result
    default: return noOverload("_?_:_", [.bool, result, .optional(.dyn)], position)
    }
  }
}

extension CELExpression {
  /// `[]` and `{}` may hold anything.
  fileprivate var isEmptyLiteral: Bool {
    switch self {
    case .list(let elements, _): elements.isEmpty
    case .map(let entries, _): entries.isEmpty
    default: false
    }
  }

  /// Whether an empty literal stands somewhere in a literal.
  fileprivate var hasEmptyLiteral: Bool {
    switch self {
    case .list(let elements, _):
      elements.isEmpty || elements.contains { $0.element.hasEmptyLiteral }
    case .map(let entries, _): entries.isEmpty || entries.contains { $0.value.hasEmptyLiteral }
    default: false
    }
  }
}
