import CEL
import JSONDocument
import KubernetesCore

/// A ValidatingAdmissionPolicy, compiled (KEP-3488). Pure.
public struct ValidatingPolicy: Sendable {
  /// Why a write is not as the policy wants it.
  public struct Finding: Sendable, Hashable {
    public var message: String
    /// E.g. `Invalid`, `Forbidden`.
    public var reason = "Invalid"
    /// The position of the failed validation.
    public var expressionIndex = 0
  }

  /// The result of one evaluation.
  public struct Outcome: Sendable {
    public var findings: [Finding] = []
    /// The non-empty values of `auditAnnotations`.
    public var annotations: [(key: String, value: String)] = []
    /// The first annotation that failed under `failurePolicy: Fail`. It denies with any action.
    public var annotationFailure: Finding?
  }

  private struct Check: Sendable {
    var expression: PolicyExpression
    var message: String
    var messageExpression: PolicyExpression?
    var reason: String
  }

  public let head: PolicyHead
  private let checks: [Check]
  private let annotations: [(key: String, expression: PolicyExpression)]

  /// - Parameter object: a policy that is valid.
  public init(_ object: JSONValue) {
    head = PolicyHead(object)
    annotations = (object.at("spec", "auditAnnotations")?.arrayValue ?? []).compactMap { value in
      PolicyExpression(value["valueExpression"]).map { (value["key"]?.stringValue ?? "", $0) }
    }
    checks = (object.at("spec", "validations")?.arrayValue ?? []).compactMap { value in
      PolicyExpression(value["expression"]).map { expression in
        Check(
          expression: expression, message: value["message"]?.stringValue ?? "",
          messageExpression: PolicyExpression(value["messageExpression"]),
          reason: value["reason"]?.stringValue ?? "Invalid")
      }
    }
  }

  /// What is wrong with a write that the policy is about, in the order of its validations.
  ///
  /// - Parameter parameters: the object that parametrizes the policy, if it has such.
  public func evaluate(_ attributes: AdmissionAttributes, parameters: JSONValue?) -> [Finding] {
    outcome(attributes, parameters: parameters).findings
  }

  /// As `evaluate`, with the audit annotations.
  public func outcome(_ attributes: AdmissionAttributes, parameters: JSONValue?) -> Outcome {
    var run: PolicyRun
    do throws(CELError) {
      guard let begun = try head.begin(attributes, parameters: parameters) else {
        return Outcome()
      }
      run = begun
    } catch {
      return Outcome(findings: failure(error.message))
    }
    var outcome = Outcome()
    for (index, check) in checks.enumerated() {
      var finding: Finding?
      switch run.value(of: check.expression) {
      case .success(.bool(true)): continue
      case .success:
        finding = Finding(message: message(of: check, &run), reason: check.reason)
      case .failure(let error):
        finding = failure(check.expression.failed(run.explained(error))).first
      }
      finding?.expressionIndex = index
      if let finding { outcome.findings.append(finding) }
    }
    for (key, expression) in annotations {
      var error: String?
      switch run.value(of: expression) {
      case .success(.null): break
      case .success(.string(let text)):
        if !text.trimmingSpaces.isEmpty { outcome.annotations.append((key, text.trimmingSpaces)) }
      case .success(let other):
        error =
          "valueExpression '\(expression.text)' resulted in unsupported return type: "
          + "\(other.typeName). Return type must be either string or null."
      case .failure(let cause): error = expression.failed(run.explained(cause))
      }
      outcome.annotationFailure = outcome.annotationFailure ?? error.flatMap { failure($0).first }
    }
    return outcome
  }

  /// What a failure to decide comes to.
  public func failure(_ message: String) -> [Finding] {
    head.ignoresFailures ? [] : [Finding(message: message)]
  }

  /// Upstream's bound on what `messageExpression` gives.
  private static let maximumMessageBytes = 5 * 1024

  private func message(of check: Check, _ run: inout PolicyRun) -> String {
    if let expression = check.messageExpression,
      case .success(.string(let text)) = run.value(of: expression)
    {
      let trimmed = text.trimmingSpaces
      if !trimmed.isEmpty, !trimmed.contains("\n"), trimmed.utf8.count <= Self.maximumMessageBytes {
        return trimmed
      }
    }
    let message = check.message.trimmingSpaces
    return message.isEmpty
      ? "failed expression: \(check.expression.text.trimmingSpaces)" : message
  }
}
