import CEL
import JSONDocument
import KubernetesCore

extension Validation.Checker {
  /// Compiles an expression and adds what is wrong with it.
  ///
  /// - Parameter types: what it may come to; empty where that is left to it.
  /// - Returns: its type; nil where it can't be compiled.
  @discardableResult
  mutating func expression(
    _ source: String, _ field: String, _ environment: CELEnvironment,
    returning types: [CELType] = []
  ) -> CELType? {
    let type: CELType
    var failure: String?
    switch environment.compile(source) {
    case .problem(let problem):
      add(.invalid(field, .string(source), problem))
      return nil
    case .type(let found, _): type = found
    case .failure(let problem, let found):
      type = found
      failure = problem
    }
    if types.isEmpty || types.contains(type) {
      guard let failure else { return type }
      add(FieldError(.internalError, field, failure))
    } else {
      let wanted = types.map(\.fullName)
      let detail =
        wanted.count == 1
        ? "must evaluate to \(wanted[0])"
        : "must evaluate to one of [\(wanted.joined(separator: " "))]"
      add(.invalid(field, .string(source), "\(detail) but got \(type.fullName)"))
    }
    return nil
  }

  /// Bounds of the API on a device selector.
  private static let maximumSelectorBytes = 10 * 1024
  private static let maximumSelectorCost: UInt64 = 1_000_000

  mutating func deviceSelector(_ source: String, _ field: String) {
    guard source.utf8.count <= Self.maximumSelectorBytes else {
      return add(.tooLong(field, maximumBytes: Self.maximumSelectorBytes))
    }
    switch CELEnvironment.deviceSelector.compile(source) {
    case .problem(let problem): add(.invalid(field, .string(source), problem))
    case .failure(let problem, _): add(FieldError(.internalError, field, problem))
    case .type(let type, _) where type != .bool && type != .dyn:
      add(
        .invalid(
          field, .string(source),
          "must evaluate to bool or the unknown type, not \(type.fullName)"))
    case .type(_, let expression):
      if CELCost.ofSelector(expression) > Self.maximumSelectorCost {
        add(.forbidden(field, "too complex, exceeds cost limit"))
      }
    }
  }
}
