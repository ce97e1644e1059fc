import CEL
import JSONDocument
import KubernetesCore

/// A compiled CEL expression of an AuthenticationConfiguration.
struct ClaimExpression: Sendable {
  /// The only variable that an expression sees.
  enum Variable: String, Sendable {
    case claims, user

    fileprivate var type: CELType {
      guard self == .user else { return .map(.string, .dyn) }
      let fields: [String: CELType] = [
        "username": .string, "uid": .string, "groups": .list(.string),
        "extra": .map(.string, .list(.string)),
      ]
      return .object(
        CELObjectType(
          fields: fields.mapValues { CELDeclaration(type: $0) }, name: "kubernetes.UserInfo"))
    }
  }

  let text: String
  private let variable: Variable
  private let compiled: CELExpression

  /// Nil if the node is empty, or after recording its error.
  init?(_ node: ConfigurationNode, over variable: Variable = .claims, isCondition: Bool = false) {
    text = node.string
    guard !text.isEmpty else { return nil }
    self.variable = variable
    var environment = CELEnvironment.admission(hasParameters: false)
    environment.variables = [variable.rawValue: variable.type]
    switch environment.compile(text) {
    case .type(let type, let expression) where !isCondition || type == .bool || type == .dyn:
      compiled = expression
    case .type:
      node.fail("must evaluate to bool")
      return nil
    case .problem(let message), .failure(let message, _):
      node.fail(message)
      return nil
    }
  }

  /// Converts claims for `evaluate`. As upstream, every number is a double.
  static func input(claims: JSONValue) -> JSONValue {
    switch claims {
    case .int(let number): .double(Double(number))
    case .array(let items): .array(items.map(input(claims:)))
    case .object(let members):
      .object(JSONObject(members.map { ($0.key, input(claims: $0.value)) }))
    default: claims
    }
  }

  func evaluate(_ input: JSONValue) throws(JWTError) -> CELValue {
    var evaluator = CELEvaluator(
      variables: [variable.rawValue: CELValue(input, nil)], budget: CELEvaluator.callLimit)
    do throws(CELError) {
      return try evaluator.evaluate(compiled)
    } catch {
      throw JWTError("expression '\(text)' failed: \(GoFormat.quoted(error.message))")
    }
  }

  func string(_ input: JSONValue) throws(JWTError) -> String {
    guard case .string(let result) = try evaluate(input) else {
      throw JWTError("expression '\(text)' must return a string")
    }
    return result
  }

  /// Evaluates to null, a string or a list of strings, and returns the non-empty strings.
  func strings(_ input: JSONValue) throws(JWTError) -> [String] {
    let result = try evaluate(input)
    switch result {
    case .null, .string, .list, .elements:
      if let strings = result.json?.stringOrStrings { return strings.filter { !$0.isEmpty } }
    default: break
    }
    throw JWTError("expression '\(text)' must return a string or a list of strings")
  }

  /// Whether the expression contains `claims.NAME` or `claims.?NAME`.
  func selects(claim name: String) -> Bool {
    var pending = [compiled]
    while let next = pending.popLast() {
      switch next {
      case .select(.identifier("claims", _), name, _, _, _): return true
      case .literal, .identifier: break
      case .select(let operand, _, _, _, _): pending.append(operand)
      case .index(let operand, let index, _, _): pending += [operand, index]
      case .call(_, let target, let arguments, _):
        pending += arguments + (target.map { [$0] } ?? [])
      case .list(let elements, _): pending += elements.map { $0.element }
      case .map(let entries, _): pending += entries.flatMap { [$0.key, $0.value] }
      case .structure(_, let fields, _): pending += fields.map { $0.value }
      case .comprehension(_, let range, _, let filter, let body, _):
        pending += [range, body] + (filter.map { [$0] } ?? [])
      }
    }
    return false
  }
}

extension JSONValue {
  /// Null, a string or a list of strings, as a list; nil for any other value.
  var stringOrStrings: [String]? {
    switch self {
    case .null: return []
    case .string(let text): return [text]
    case .array(let items):
      let strings = items.compactMap(\.stringValue)
      return strings.count == items.count ? strings : nil
    default: return nil
    }
  }
}
