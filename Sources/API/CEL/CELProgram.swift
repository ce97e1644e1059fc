import KubernetesCore
import KubernetesSchema

/// A rule of a schema, compiled.
package struct CELProgram: Sendable {
  package var rule: StructuralSchema.Rule
  package var expression: CELExpression
  package var message: CELExpression?
  package var usesOldSelf: Bool

  package struct Compiled {
    package var program: CELProgram?
    /// What is wrong with the rule, worded as upstream words it.
    package var ruleProblem: String?
    package var messageProblem: String?
    /// The most that one evaluation of the rule may cost.
    package var cost: UInt64 = 0
    package var messageCost: UInt64?
    package var usesOldSelf = false
  }

  /// Compiles a rule for values of a type.
  ///
  /// - Parameter isNew: whether the rule may still be refused for what it costs.
  package static func compile(
    _ rule: StructuralSchema.Rule, _ declaration: CELDeclaration, isNew: Bool = true
  ) -> Compiled {
    var compiled = Compiled()
    let isOptional = rule.optionalOldSelf ?? false
    let environment = CELEnvironment(variables: [
      "self": declaration.type,
      "oldSelf": isOptional ? .optional(declaration.type) : declaration.type,
    ])
    let expression: CELExpression
    switch environment.compile(rule.rule) {
    case .type(.bool, let found): expression = found
    case .problem(let problem), .failure(let problem, .bool):
      compiled.ruleProblem = problem
      return compiled
    case .type, .failure:
      compiled.ruleProblem = "cel expression must evaluate to a bool"
      return compiled
    }
    compiled.usesOldSelf = expression.freeNames.contains("oldSelf")
    if isNew { compiled.cost = CELCost.ofRule(expression, environment, declaration) }
    var message: CELExpression?
    if !rule.messageExpression.trimmingSpaces.isEmpty {
      switch environment.compile(rule.messageExpression) {
      case .type(.string, let found):
        message = found
        if isNew { compiled.messageCost = CELCost.ofRule(found, environment, declaration) }
      case .problem(let problem): compiled.messageProblem = "messageExpression \(problem)"
      case .failure(let problem, .string):
        // Of programs only rules are said to be.
        let text = problem.replacing("program ", with: "", maxReplacements: 1)
        compiled.messageProblem = "messageExpression \(text)"
      case .type, .failure:
        compiled.messageProblem = "messageExpression must evaluate to a string"
      }
    }
    compiled.program = CELProgram(
      rule: rule, expression: expression, message: message, usesOldSelf: compiled.usesOldSelf)
    return compiled
  }
}
