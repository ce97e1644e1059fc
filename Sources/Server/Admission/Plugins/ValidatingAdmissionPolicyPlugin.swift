import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// Evaluates the bound ValidatingAdmissionPolicies. The first denial decides the response.
final class ValidatingAdmissionPolicyPlugin: ValidatingAdmission {
  let name: String = "ValidatingAdmissionPolicy"

  private static let prefix: Key = Key(
    resource: "validatingadmissionpolicybindings", group: ResourceInfo.admissionGroup,
    namespace: "", name: "")

  private let policies: CompiledObjects<ValidatingPolicy> = CompiledObjects { ValidatingPolicy($0) }
  private let bindings: CompiledObjects<PolicyBinding> = CompiledObjects { PolicyBinding($0) }

  func validates(_ target: AdmissionTarget) -> Bool { !target.skipsPolicies }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    let state = request.cluster.snapshot()
    let entries = state.entries(prefix: Self.prefix)
    guard !entries.isEmpty else { return }
    let attributes = try request.attributes(object, state)
    for entry in entries {
      let binding = try bindings.value(of: entry)
      let key = Key(
        resource: "validatingadmissionpolicies", group: ResourceInfo.admissionGroup, namespace: "",
        name: binding.policyName)
      guard let stored = state.get(key) else { continue }
      let policy = try policies.value(of: stored)
      guard let version = request.matchingVersion(attributes, policy.head, binding) else {
        continue
      }
      let attributes = try await request.convert(attributes, to: version)
      var findings: [ValidatingPolicy.Finding] = []
      var source = "ValidatingAdmissionPolicy '\(policy.head.name)'"
      let ofBinding = " with binding '\(binding.name)'"
      switch request.cluster.parameters(of: policy.head, binding, attributes, state) {
      case .failure(let error):
        findings = policy.failure(error.text)
        if !error.isOfPolicy { source += ofBinding }
      case .success(let parameters):
        source += ofBinding
        for parameter in parameters {
          findings += policy.evaluate(attributes, parameters: parameter)
        }
      }
      if let finding = findings.first { request.audit(finding, of: binding, stored: entry.value) }
      if binding.warns {
        for finding in findings {
          request.warn("Validation failed for \(source): \(finding.message)")
        }
      }
      guard binding.denies, let finding = findings.first else { continue }
      let message = "\(source) denied request: \(finding.message)"
      var status = request.forbidden(attributes.name, message)
      status.reason = finding.reason
      status.code = Self.code(of: finding.reason)
      status.causes = [APIStatus.Cause(reason: "", message: message, field: "")]
      throw status
    }
  }

  private static func code(of reason: String) -> Int {
    switch reason {
    case "Unauthorized": 401
    case "Forbidden": 403
    case "RequestEntityTooLarge": 413
    default: 422
    }
  }
}
