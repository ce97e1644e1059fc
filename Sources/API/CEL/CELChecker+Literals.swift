import KubernetesSchema

// What is wrong with plain values in calls, which can be told before there is an object.
extension CELChecker {
  private static let conversions: Set<String> = [
    "bool", "bytes", "double", "int", "string", "uint",
  ]

  mutating func checkLiterals(
    _ name: String, _ target: CELExpression?, _ arguments: [CELExpression],
    _ position: CELExpression.Position
  ) {
    switch name {
    case "duration", "timestamp":
      guard arguments.count == 1, case .literal(_, let place) = arguments[0] else { return }
      if Self.failure(of: .call(name, target: nil, arguments, position)) != nil {
        doubts.append(
          CELProblem.Finding(message: "invalid \(name) argument", offset: place.offset))
      }
    case "matches", "find", "findAll":
      let place = target == nil ? 1 : 0
      guard arguments.count > place, case .literal(.string(let text), let offset) = arguments[place]
      else { return }
      do throws(RegularExpression.Problem) {
        _ = try RegularExpression(text)
      } catch {
        if name == "matches", target != nil {
          doubts.append(
            CELProblem.Finding(message: "invalid matches argument", offset: offset.offset))
        } else {
          fail(error.description)
        }
      }
    case "format":
      if case .literal(.string(let template), _)? = target,
        case .list(let elements, _)? = arguments.first
      {
        let problem = formatProblem(template, elements.map(\.element), position)
        if let problem { doubts.append(problem) }
      }
    case _ where Self.conversions.contains(name):
      let call = CELExpression.call(name, target: target, arguments, position)
      if Self.isConstant(call), let message = Self.failure(of: call) { fail(message) }
    default: break
    }
  }

  private mutating func fail(_ message: String) {
    failure = failure ?? "program instantiation failed: \(message)"
  }

  private static func isConstant(_ expression: CELExpression) -> Bool {
    switch expression {
    case .literal: true
    case .call(let name, nil, let arguments, _):
      conversions.contains(name) && arguments.allSatisfy(isConstant)
    default: false
    }
  }

  private static func failure(of expression: CELExpression) -> String? {
    var evaluator = CELEvaluator(variables: [:], budget: 100_000)
    do throws(CELError) {
      _ = try evaluator.evaluate(expression)
      return nil
    } catch {
      return error.isExhausted ? nil : error.message
    }
  }

  // MARK: Formats

  private func formatProblem(
    _ template: String, _ arguments: [CELExpression], _ position: CELExpression.Position
  ) -> CELProblem.Finding? {
    var next = 0
    func finding(_ message: String) -> CELProblem.Finding {
      CELProblem.Finding(message: message, offset: position.offset)
    }
    for piece in CELFormat.pieces(of: template) {
      switch piece {
      case .text: continue
      case .problem(let message): return finding(message)
      case .clause(let clause):
        guard next < arguments.count else { return finding("index \(next) out of range") }
        if let problem = unfit(arguments[next], for: clause) { return problem }
        next += 1
      }
    }
    guard next == arguments.count else {
      return finding(
        "too many arguments supplied to string.format (expected \(next), got \(arguments.count))")
    }
    return nil
  }

  /// The first part of an argument that can't be made into text like this.
  private func unfit(_ argument: CELExpression, for clause: CELFormat.Clause)
    -> CELProblem.Finding?
  {
    if clause.verb == .string {
      switch argument {
      case .list(let elements, _):
        return elements.lazy.compactMap { unfit($0.element, for: clause) }.first
      case .map(let entries, _):
        return entries.lazy.compactMap {
          unfit($0.key, for: clause) ?? unfit($0.value, for: clause)
        }.first
      default: break
      }
    }
    let type = formattedTypes?[argument.position.offset] ?? .dyn
    if clause.verb.takes(type) { return nil }
    return CELProblem.Finding(
      message: "error during formatting: \(clause.verb.demand), was given \(type.valueName)",
      offset: argument.position.offset)
  }
}
