/// Finds out the type of an expression, and whether what it calls and reads is there. It goes on where something
/// is wrong, so that all of it is told at once.
struct CELChecker {
  let source: String
  var variables: [String: CELType]
  /// Whether `Object` and `JSONPatch`, and the types of an object's members, can be made.
  var hasPatchTypes = false
  /// Whether there is `cel.bind`.
  var hasBindings = false
  var findings: [CELProblem.Finding] = []
  /// What is wrong with plain values. It is told where nothing else is wrong.
  var doubts: [CELProblem.Finding] = []
  /// Why a part that is always the same has no value.
  var failure: String?
  /// Of every part of the expression, by its place.
  private(set) var types: [Int: CELType] = [:]
  /// Of what stands in the arguments of `format`, by its place. `nil` elsewhere.
  var formattedTypes: [Int: CELType]?

  private static let typeNames: [String: CELType] = [
    "bool": .bool, "int": .int, "uint": .uint, "double": .double, "string": .string,
    "bytes": .bytes, "list": .list(.dyn), "map": .map(.dyn, .dyn), "null_type": .null,
    "type": .type(of: .dyn),
  ]

  mutating func check(_ expression: CELExpression) throws(CELProblem) -> CELType {
    let type = type(of: expression)
    guard findings.isEmpty, doubts.isEmpty else {
      throw CELProblem(findings.isEmpty ? doubts : findings, source: source)
    }
    return type
  }

  /// Notes what is wrong; what comes of it is of no type.
  @discardableResult
  mutating func report(_ message: String, _ position: CELExpression.Position) -> CELType {
    findings.append(CELProblem.Finding(message: message, offset: position.offset))
    return .error
  }

  mutating func undeclared(_ name: String, _ position: CELExpression.Position) -> CELType {
    report("undeclared reference to '\(name)' (in container '')", position)
  }

  mutating func type(of expression: CELExpression) -> CELType {
    let type: CELType
    switch expression {
    case .literal(let value, _): type = value.type
    case .identifier(let name, let position):
      type =
        variables[name] ?? Self.typeNames[name].map { .type(of: $0) } ?? undeclared(name, position)
    case .select(let operand, let field, let test, let optional, let position):
      let selected = select(self.type(of: operand), field, optional: optional, position)
      type = test ? .bool : selected
    case .index(let operand, let index, let optional, let position):
      let whole = self.type(of: operand)
      type = element(of: whole, self.type(of: index), optional: optional, position)
    case .list(let elements, _): type = list(elements)
    case .map(let entries, let position): type = map(entries, position)
    case .structure(let name, let fields, let position):
      type = structure(name, fields, position)
    case .call(let name, let target, let arguments, let position):
      type = call(name, target, arguments, position)
    case .comprehension(let macro, let range, let names, let filter, let body, let position):
      type = comprehension(macro, range, names, filter, body, position)
    }
    types[expression.position.offset] = type
    formattedTypes?[expression.position.offset] = type
    return type
  }

  private mutating func select(
    _ type: CELType, _ field: String, optional: Bool, _ position: CELExpression.Position
  ) -> CELType {
    switch type {
    case .error: return .error
    case .dyn: return optional ? .optional(.dyn) : .dyn
    case .object(let object):
      let known = object.fields[field] ?? CELNames.ofWord(field).flatMap { object.fields[$0] }
      let declared = known?.type ?? report("undefined field '\(field)'", position)
      return optional ? .optional(declared) : declared
    case .map(_, let value): return optional ? .optional(value) : value
    case CELEnvironment.authorizer where field == "requestResource":
      return CELEnvironment.resourceCheck
    case .opaque(let name) where hasPatchTypes && CELPatchTypes.isType(name):
      let declared =
        CELPatchTypes.field(field, of: name) ?? report("undefined field '\(field)'", position)
      return optional ? .optional(declared) : declared
    case .opaque(let name) where name.hasPrefix("kubernetes."):
      return report("unexpected failed resolution of '\(name)'", position)
    case .optional(let inner):
      return .optional(select(inner, field, optional: false, position))
    default: return report("type '\(type)' does not support field selection", position)
    }
  }

  private mutating func structure(
    _ name: String, _ fields: [(field: String, value: CELExpression, optional: Bool)],
    _ position: CELExpression.Position
  ) -> CELType {
    let isKnown = hasPatchTypes && CELPatchTypes.isType(name)
    if !isKnown { _ = undeclared(name, position) }
    for (field, value, isOptional) in fields {
      var given = type(of: value)
      guard isKnown else { continue }
      guard let wanted = CELPatchTypes.field(field, of: name) else {
        report("undefined field '\(field)'", position)
        continue
      }
      if isOptional, case .optional(let inner) = given { given = inner }
      if !Self.isAssignable(given, wanted) {
        report(
          "expected type of field '\(field)' is '\(wanted)' but provided type is '\(given)'",
          position)
      }
    }
    return isKnown ? .opaque(name) : .error
  }

  private mutating func element(
    of type: CELType, _ key: CELType, optional: Bool, _ position: CELExpression.Position
  ) -> CELType {
    func found(_ type: CELType) -> CELType { optional ? .optional(type) : type }
    let isPlain = key == .dyn || key == .error
    switch type {
    case .error: return .error
    case .dyn: return found(.dyn)
    case .list(let element) where isPlain || key == .int:
      return found(element)
    case .map(let wanted, let value) where isPlain || key == wanted || wanted == .dyn:
      return found(value)
    case .optional(.dyn): return .optional(.dyn)
    case .optional(.list(let element)) where isPlain || key == .int: return .optional(element)
    case .optional(.map(let wanted, let value)) where isPlain || key == wanted:
      return .optional(value)
    default:
      return report(
        "found no matching overload for '\(optional ? "_[?_]" : "_[_]")' applied to "
          + "'(\(type), \(key))'", position)
    }
  }

  // MARK: Calls

  private mutating func call(
    _ name: String, _ target: CELExpression?, _ arguments: [CELExpression],
    _ position: CELExpression.Position
  ) -> CELType {
    var receiver: CELType?
    if let target { receiver = type(of: target) }
    let isOutermostFormat = name == "format" && formattedTypes == nil
    if isOutermostFormat { formattedTypes = [:] }
    defer { if isOutermostFormat { formattedTypes = nil } }
    var types: [CELType] = []
    for argument in arguments { types.append(type(of: argument)) }
    if name == "_&&_" || name == "_||_" {
      for (argument, type) in zip(arguments, types) { expectBoolean(type, argument.position) }
      return .bool
    }
    guard let overloads = CELSignatures.all[name], isAvailable(name) else {
      return undeclared(function: name, position)
    }
    var results: [CELType] = []
    for overload in overloads where overload.parameters.count == types.count {
      guard (overload.receiver == nil) == (receiver == nil) else { continue }
      var bindings: [String: CELType] = [:]
      if let wanted = overload.receiver, let receiver,
        !Self.matches(receiver, wanted, &bindings)
      {
        continue
      }
      guard zip(types, overload.parameters).allSatisfy({ Self.matches($0, $1, &bindings) }) else {
        continue
      }
      results.append(Self.substituted(overload.result, bindings))
    }
    guard let first = results.first else { return noOverload(name, of: receiver, types, position) }
    checkLiterals(name, target, arguments, position)
    return results.allSatisfy { $0 == first } ? first : .dyn
  }

  private func isAvailable(_ name: String) -> Bool {
    hasPatchTypes || !name.hasPrefix("jsonpatch.")
  }

  /// A function that is not there, and what it is said to be in.
  private mutating func undeclared(function name: String, _ position: CELExpression.Position)
    -> CELType
  {
    guard let point = name.firstIndex(of: ".") else { return undeclared(name, position) }
    let start = CELExpression.Position(offset: position.offset - name.count)
    _ = undeclared(String(name[..<point]), start)
    return undeclared(String(name[name.index(after: point)...]), position)
  }

  mutating func noOverload(
    _ name: String, of receiver: CELType? = nil, _ types: [CELType],
    _ position: CELExpression.Position
  ) -> CELType {
    let shown = types.map(\.description).joined(separator: ", ")
    return report(
      "found no matching overload for '\(name)' applied to "
        + (receiver.map { "'\($0).(\(shown))'" } ?? "'(\(shown))'"), position)
  }

  mutating func expectBoolean(_ type: CELType, _ position: CELExpression.Position) {
    guard ![.bool, .dyn, .error].contains(type) else { return }
    report("expected type 'bool' but found '\(type)'", position)
  }

  /// The types that some parameters of signatures may stand for.
  private static let bounds: [String: Set<CELType>] = [
    "N": [.int, .uint, .double, .duration],
    "O": [.int, .uint, .double, .bool, .duration, .timestamp, .string, .bytes],
  ]

  /// Whether a value of a type may stand where another is asked for.
  private static func matches(
    _ type: CELType, _ wanted: CELType, _ bindings: inout [String: CELType]
  ) -> Bool {
    if type == .error || wanted == .error { return true }
    if case .parameter(let name) = wanted {
      if let bound = bounds[name], type != .dyn, !bound.contains(type) { return false }
      guard let bound = bindings[name], bound != .dyn else {
        if bindings[name] == nil || type != .dyn { bindings[name] = bindings[name] ?? type }
        return true
      }
      if type == .dyn {
        // Of two types the more general one is that of both.
        bindings[name] = .dyn
        return true
      }
      if isAssignable(type, bound) {
        return true
      }
      if isAssignable(bound, type) {
        bindings[name] = type
        return true
      }
      return false
    }
    switch (type, wanted) {
    case (.dyn, _), (_, .dyn), (.type, .type): return true
    case (.list(let left), .list(let right)): return matches(left, right, &bindings)
    case (.optional(let left), .optional(let right)): return matches(left, right, &bindings)
    case (.map(let key, let value), .map(let wantedKey, let wantedValue)):
      return matches(key, wantedKey, &bindings) && matches(value, wantedValue, &bindings)
    default: return type == wanted
    }
  }

  static func isAssignable(_ type: CELType, _ other: CELType) -> Bool {
    switch (type, other) {
    case (.dyn, _), (_, .dyn), (.error, _), (_, .error), (.type, .type): true
    case (.null, .object), (.object, .null), (.null, .duration), (.null, .timestamp),
      (.null, .optional), (.null, .opaque):
      true
    case (.list(let left), .list(let right)), (.optional(let left), .optional(let right)):
      isAssignable(left, right)
    case (.map(let key, let value), .map(let otherKey, let otherValue)):
      isAssignable(key, otherKey) && isAssignable(value, otherValue)
    default: type == other
    }
  }

  private static func substituted(_ type: CELType, _ bindings: [String: CELType]) -> CELType {
    switch type {
    case .parameter(let name): bindings[name] ?? .dyn
    case .list(let element): .list(substituted(element, bindings))
    case .optional(let inner): .optional(substituted(inner, bindings))
    case .type(let inner): .type(of: substituted(inner, bindings))
    case .map(let key, let value):
      .map(substituted(key, bindings), substituted(value, bindings))
    default: type
    }
  }
}
