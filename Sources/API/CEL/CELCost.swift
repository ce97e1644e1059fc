/// Estimates what evaluating an expression may cost at most, from the bounds that schemas declare,
/// so that a definition with rules that could take for ever is refused (KEP-2876).
///
/// Definitions are taken or refused by this number, so it is upstream's own, also where that is odd.
package struct CELCost {
  struct Estimate {
    var cost: UInt64
    var value: Value
  }

  /// What is known of a value: how large it is, and where it is declared.
  struct Value {
    var type = CELType.dyn
    var size: Size?
    var place: Place?
    /// Of the elements, or keys and values, of a list or map that the expression makes.
    var key: Size?
    var element: Size?
    /// The value of an integer literal that is not negative.
    var literal: UInt64?
  }

  enum Place {
    case declared(CELDeclaration)
    /// It is at a place that nothing is declared of.
    case unknown
  }

  /// Upstream's bounds on one rule, and on all rules of a schema.
  package static let ruleLimit: UInt64 = 10_000_000
  package static let schemaLimit: UInt64 = 100_000_000

  /// What the variables of the expression are.
  private let root: CELDeclaration
  /// Whether what has no place is taken for the root, as rules do.
  private let takesRoot: Bool
  private var types: [Int: CELType] = [:]
  private var locals: [String: Value] = [:]

  private init(root: CELDeclaration, takesRoot: Bool) {
    self.root = root
    self.takesRoot = takesRoot
  }

  static func ofRule(
    _ expression: CELExpression, _ environment: CELEnvironment, _ root: CELDeclaration
  ) -> UInt64 {
    var cost = CELCost(root: root, takesRoot: true)
    cost.types = environment.types(of: expression)
    return cost.estimate(expression).cost
  }

  package static func ofSelector(_ expression: CELExpression) -> UInt64 {
    var cost = CELCost(root: CELEnvironment.device, takesRoot: false)
    cost.types = CELEnvironment.deviceSelector.types(of: expression)
    return cost.estimate(expression).cost
  }

  package static func sum(_ values: UInt64...) -> UInt64 {
    values.reduce(0) {
      let (sum, overflow) = $0.addingReportingOverflow($1)
      return overflow ? .max : sum
    }
  }

  package static func product(_ left: UInt64, _ right: UInt64) -> UInt64 {
    let (product, overflow) = left.multipliedReportingOverflow(by: right)
    return overflow ? .max : product
  }

  // MARK: Expressions

  private static let newList: UInt64 = 10
  private static let newMap: UInt64 = 30
  private static let newStructure: UInt64 = 40

  private mutating func estimate(_ expression: CELExpression) -> Estimate {
    let type = types[expression.position.offset] ?? .dyn
    func result(_ cost: UInt64, _ value: Value) -> Estimate {
      var value = value
      value.type = type
      value.size = value.size ?? Self.size(of: value.place) ?? Self.size(of: type)
      return Estimate(cost: cost, value: value)
    }
    switch expression {
    case .literal(.int(let number), _):
      return result(0, Value(size: Size(1), literal: UInt64(exactly: number)))
    case .literal(let value, _):
      return result(0, Value(size: Size(UInt64(value.count ?? 1))))
    case .identifier(let name, _):
      guard var local = locals[name] else { return result(1, Value(place: .declared(root))) }
      local.size = Self.size(of: local.place) ?? Self.size(of: type) ?? local.size
      return result(1, local)
    case .select(let operand, let field, let test, let optional, _):
      let inner = estimate(operand)
      if test { return result(inner.cost, Value()) }
      if optional { return result(Self.sum(inner.cost, 1), Value()) }
      var cost = inner.cost
      switch inner.value.type {
      case .map, .object: cost = Self.sum(cost, 1)
      default: break
      }
      return result(cost, Value(place: place(.member(field), of: inner.value)))
    case .index(let operand, let index, let optional, _):
      let inner = estimate(operand)
      let cost = Self.sum(inner.cost, estimate(index).cost, 1)
      if optional { return result(cost, Value()) }
      return result(
        cost, Value(size: inner.value.element, place: place(.elements, of: inner.value)))
    case .list(let elements, _):
      let parts = elements.map { estimate($0.element) }
      return result(
        parts.reduce(Self.newList) { Self.sum($0, $1.cost) },
        Value(
          size: Size(UInt64(elements.count)), key: Size(1),
          element: Size.union(parts.map(\.value))))
    case .map(let entries, _):
      let keys = entries.map { estimate($0.key) }
      let values = entries.map { estimate($0.value) }
      return result(
        (keys + values).reduce(Self.newMap) { Self.sum($0, $1.cost) },
        Value(
          size: Size(UInt64(entries.count)), key: Size.union(keys.map(\.value)),
          element: Size.union(values.map(\.value))))
    case .structure(_, let fields, _):
      return result(
        fields.reduce(Self.newStructure) { Self.sum($0, estimate($1.value).cost) }, Value())
    case .comprehension(let macro, let range, let names, let filter, let body, _):
      return comprehension(macro, range, names, filter, body)
    case .call(let name, let target, let arguments, _):
      let parts = arguments.map { estimate($0) }
      let receiver = target.map { estimate($0) }
      let (cost, value) = Self.call(name, receiver, parts, self)
      return result(cost, value)
    }
  }

  // MARK: Macros

  /// What a macro stands for: a start, a step for each element, and an end.
  private mutating func comprehension(
    _ macro: CELExpression.Macro, _ range: CELExpression, _ names: [String],
    _ filter: CELExpression?, _ body: CELExpression
  ) -> Estimate {
    let source = estimate(range)
    let outer = locals
    defer { locals = outer }
    switch macro {
    case .bind:
      locals[names[0]] = source.value
      var result = estimate(body)
      result.cost = Self.sum(Self.newList, source.cost, result.cost)
      result.value.place = nil
      return result
    case .optionalMap, .optionalFlatMap:
      var inner = CELType.dyn
      if case .optional(let type) = source.value.type { inner = type }
      locals[names[0]] = Value(size: Self.size(of: inner))
      // What is in it is asked for twice: whether it is there, and what it is.
      let made: UInt64 = macro == .optionalMap ? 1 : 0
      let cost = Self.sum(
        Self.product(source.cost, 2), 2, Self.newList, made, estimate(body).cost)
      return Estimate(cost: cost, value: Value(size: Size(minimum: 0, maximum: .max)))
    default: break
    }
    var isList = false
    if case .list = source.value.type { isList = true }
    let key = Value(
      size: source.value.key, place: place(isList ? .positions : .keys, of: source.value))
    let element = Value(size: source.value.element, place: place(.elements, of: source.value))
    if names.count == 2 {
      locals[names[0]] = key
      locals[names[1]] = element
    } else {
      locals[names[0]] = isList ? element : key
    }
    let step = estimate(body)
    let condition = filter.map { estimate($0).cost } ?? 0
    let rounds = source.value.knownSize.maximum
    func loop(start: UInt64, _ extra: UInt64, end: UInt64, _ value: Value) -> Estimate {
      let round = Self.sum(step.cost, condition, extra)
      return Estimate(
        cost: Self.sum(source.cost, start, Self.product(rounds, round), end), value: value)
    }
    let plain = Value(type: .bool, size: Size(1))
    func collected(_ type: CELType, _ element: Size?) -> Value {
      Value(
        type: type, size: source.value.knownSize, key: element.map { _ in Size(1) },
        element: element.map { Size(minimum: 0, maximum: $0.maximum) })
    }
    switch macro {
    case .all: return loop(start: 0, 3, end: 1, plain)
    case .exists: return loop(start: 0, 4, end: 1, plain)
    case .existsOne: return loop(start: 0, 2, end: 2, plain)
    case .filter:
      let only = isList ? element : key
      let size = Self.size(of: only.place) ?? only.knownSize
      return loop(start: Self.newList, 13, end: 1, collected(source.value.type, size))
    case .transformMap:
      return loop(start: Self.newMap, 3, end: 1, collected(.map(.dyn, step.value.type), nil))
    case .transformMapEntry:
      return loop(start: Self.newMap, 2, end: 1, collected(step.value.type, nil))
    default:
      return loop(
        start: Self.newList, 12, end: 1,
        collected(.list(step.value.type), step.value.knownSize))
    }
  }

  // MARK: Places

  enum Step {
    case member(String)
    case elements, keys, positions
  }

  private func place(_ step: Step, of value: Value) -> Place { Self.place(step, of: value, self) }

  static func place(_ step: Step, of value: Value, _ cost: CELCost) -> Place {
    guard let place = value.place else {
      return cost.takesRoot ? .declared(cost.root) : .unknown
    }
    guard case .declared(let declaration) = place else { return .unknown }
    var found: CELDeclaration?
    switch (step, declaration.type) {
    case (.member(let name), .object(let object)): found = object.fields[name]
    case (.elements, _): found = declaration.element.first
    case (.keys, .map): found = CELDeclaration(type: .string, maximumSize: 0)
    default: break
    }
    return found.map(Place.declared) ?? .unknown
  }

  static func size(of place: Place?) -> Size? {
    guard case .declared(let declaration)? = place else { return nil }
    switch declaration.type {
    case .bool, .int, .uint, .double, .object: return Size(0)
    default: return Size(minimum: 0, maximum: declaration.maximumSize)
    }
  }

  /// That of values which are all of one size.
  private static func size(of type: CELType) -> Size? {
    switch type {
    case .bool, .int, .uint, .double, .duration, .timestamp: Size(1)
    case .optional(let inner): size(of: inner)
    default: nil
    }
  }
}
