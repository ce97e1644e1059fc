/// An expression of the Common Expression Language, parsed.
package indirect enum CELExpression: Sendable {
  package struct Position: Sendable, Hashable {
    /// In characters from the start of the text.
    var offset: Int
  }

  package enum Macro: String, Sendable {
    case all, exists, existsOne, map, filter, transformList, transformMap, transformMapEntry
    case optionalMap = "optMap"
    case optionalFlatMap = "optFlatMap"
    /// `cel.bind`: the range is the value that the name stands for.
    case bind
  }

  case literal(CELValue, Position)
  case identifier(String, Position)
  /// `operand.field`, or whether it is there.
  case select(CELExpression, field: String, test: Bool, optional: Bool, Position)
  case index(CELExpression, CELExpression, optional: Bool, Position)
  case call(String, target: CELExpression?, [CELExpression], Position)
  case list([(element: CELExpression, optional: Bool)], Position)
  case map([(key: CELExpression, value: CELExpression, optional: Bool)], Position)
  /// An object of a type that has a name, e.g. `Object.spec{replicas: 1}`.
  case structure(
    String, [(field: String, value: CELExpression, optional: Bool)], Position)
  /// A macro over the elements of a list or a map, each under one or two names.
  case comprehension(
    Macro, range: CELExpression, names: [String], filter: CELExpression?, body: CELExpression,
    Position)

  /// What messages point at: the first character of a plain value or a name, the point before a member, the
  /// operator, or the bracket with the arguments.
  var position: Position {
    switch self {
    case .literal(_, let position), .identifier(_, let position), .select(_, _, _, _, let position),
      .index(_, _, _, let position), .call(_, _, _, let position), .list(_, let position),
      .map(_, let position), .structure(_, _, let position),
      .comprehension(_, _, _, _, _, let position):
      position
    }
  }

  /// The names that an expression refers to, those it binds itself left out.
  var freeNames: Set<String> {
    switch self {
    case .literal: return []
    case .identifier(let name, _): return [name]
    case .select(let operand, _, _, _, _): return operand.freeNames
    case .index(let operand, let index, _, _): return operand.freeNames.union(index.freeNames)
    case .call(_, let target, let arguments, _):
      return arguments.reduce(target?.freeNames ?? []) { $0.union($1.freeNames) }
    case .list(let elements, _):
      return elements.reduce([]) { $0.union($1.element.freeNames) }
    case .map(let entries, _):
      return entries.reduce([]) { $0.union($1.key.freeNames).union($1.value.freeNames) }
    case .structure(_, let fields, _):
      return fields.reduce([]) { $0.union($1.value.freeNames) }
    case .comprehension(_, let range, let names, let filter, let body, _):
      let inner = body.freeNames.union(filter?.freeNames ?? []).subtracting(names)
      return range.freeNames.union(inner)
    }
  }
}
