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
      "binding": .string(binding.name), "expressionIndex": JSONValue(finding.expressionIndex),
      "validationActions": actions,
    ]
    annotate(AuditAnnotations.validationFailure, JSONValue.array([failure]).text)
  }

  /// Annotates the audit event with the call of a mutating webhook.
  func audit(callOf webhook: AdmissionWebhook, at position: String, hasMutated: Bool) {
    annotate(
      "mutation.webhook.admission.k8s.io/\(position)",
      JSONValue.object([
        "configuration": .string(webhook.configuration), "webhook": .string(webhook.name),
        "mutated": .bool(hasMutated),
      ]).text)
  }

  /// Annotates the audit event with the patch of a mutating webhook.
  func audit(patch: JSONValue, of webhook: AdmissionWebhook, at position: String) {
    annotate(
      AuditAnnotations.patchPrefix + position,
      JSONValue.object([
        "configuration": .string(webhook.configuration), "webhook": .string(webhook.name),
        "patch": patch, "patchType": "JSONPatch",
      ]).text)
  }
}
