import CEL
import JSONDocument

/// What admission policies have in common: what they are called, which writes they are about, and
/// what their expressions may name.
public struct PolicyHead: Sendable {
  /// The kind of the objects that parametrize a policy.
  public struct ParameterKind: Sendable, Hashable {
    public var apiVersion: String
    public var kind: String
  }

  public let name: String
  public let parameterKind: ParameterKind?
  /// Whether a failure to decide lets the write pass.
  public let ignoresFailures: Bool
  private let match: ResourceMatch
  private let conditions: MatchConditions
  private let variables: [(name: String, expression: PolicyExpression)]

  /// - Parameter object: a policy that is valid.
  init(_ object: JSONValue) {
    let spec = object["spec"]
    name = object.at("metadata", "name")?.stringValue ?? ""
    parameterKind = (spec?["paramKind"]).map {
      ParameterKind(
        apiVersion: $0["apiVersion"]?.stringValue ?? "", kind: $0["kind"]?.stringValue ?? "")
    }
    ignoresFailures = spec?["failurePolicy"] == "Ignore"
    match = ResourceMatch(spec?["matchConstraints"])
    conditions = MatchConditions(spec?["matchConditions"])
    variables = (spec?["variables"]?.arrayValue ?? []).compactMap { value in
      PolicyExpression(value["expression"]).map { (value["name"]?.stringValue ?? "", $0) }
    }
  }

  public func matches(_ attributes: AdmissionAttributes) -> Bool { match.matches(attributes) }

  /// Whether its rules mean just the versions that they name.
  public var isExact: Bool { match.isExact }

  /// Begins an evaluation: looks at the conditions, and computes the variables.
  ///
  /// - Returns: nil where the conditions say that the write is none of the policy's business.
  func begin(_ attributes: AdmissionAttributes, parameters: JSONValue?) throws(CELError)
    -> PolicyRun?
  {
    var run = PolicyRun(attributes, parameters: parameters)
    switch conditions.verdict(&run) {
    case .holds: break
    case .fails: return nil
    case .undecided(let problem): throw CELError(message: problem)
    }
    for (name, expression) in variables { run.define(name, run.value(of: expression)) }
    return run
  }
}
