import APIRegistry
import JSONDocument
import KubernetesRules

extension AdmissionRequest {
  /// Annotates the audit event with a failed validation, if the binding has the `Audit` action.
  ///
  /// - Parameter stored: The stored binding, which is parsed only for an audited request.
  func audit(_ finding: ValidatingPolicy.Finding, of binding: PolicyBinding, stored: [UInt8]) {
    guard isAudited,
      let actions = (try? JSONValue(parsing: stored))?.at("spec", "validationActions"),
      actions.arrayValue?.contains("Audit") == true
    else { return }
    let failure: JSONValue = [
      "message": .string(finding.message), "policy": .string(binding.policyName),
      "binding": .string(binding.name), "validationActions": actions,
    ]
    annotate(
      "validation.policy.admission.k8s.io/validation_failure", JSONValue.array([failure]).text)
  }
}
