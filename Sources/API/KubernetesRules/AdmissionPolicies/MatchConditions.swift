import JSONDocument

/// The conditions on which a policy or a webhook is about a write that its rules are about.
struct MatchConditions: Sendable {
  enum Verdict: Sendable, Hashable {
    case holds
    case fails
    /// None fails, but not all can be evaluated.
    case undecided(String)
  }

  private let expressions: [PolicyExpression]

  /// - Parameter value: `matchConditions`.
  init(_ value: JSONValue?) {
    expressions = (value?.arrayValue ?? []).compactMap { PolicyExpression($0["expression"]) }
  }

  var isEmpty: Bool { expressions.isEmpty }

  /// One that fails decides, whatever is wrong with the others.
  func verdict(_ run: inout PolicyRun) -> Verdict {
    var problems: [String] = []
    for expression in expressions {
      switch run.value(of: expression) {
      case .success(.bool(let holds)): if !holds { return .fails }
      case .success: problems.append(expression.failed("the result is not a boolean"))
      case .failure(let error): problems.append(expression.failed(error.message))
      }
    }
    switch problems.count {
    case 0: return .holds
    case 1: return .undecided(problems[0])
    default: return .undecided("[\(problems.joined(separator: ", "))]")
    }
  }
}
