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
    // The distinct values of each annotation, from all bindings and parameters.
    var annotations: [String: [String]] = [:]
    defer {
      for (key, values) in annotations { request.annotate(key, values.joined(separator: ", ")) }
    }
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
      var annotationFailure: ValidatingPolicy.Finding?
      var source = "ValidatingAdmissionPolicy '\(policy.head.name)'"
      let ofBinding = " with binding '\(binding.name)'"
      switch request.cluster.parameters(of: policy.head, binding, attributes, state) {
      case .failure(let error):
        findings = policy.failure(error.text)
        if !error.isOfPolicy { source += ofBinding }
      case .success(let parameters):
        source += ofBinding
        for parameter in parameters {
          let outcome = policy.outcome(attributes, parameters: parameter)
          findings += outcome.findings
          annotationFailure = annotationFailure ?? outcome.annotationFailure
          for (key, value) in outcome.annotations where request.isAudited {
            let key = "\(policy.head.name)/\(key)"
            if annotations[key]?.contains(value) != true {
              annotations[key, default: []].append(value)
            }
          }
        }
      }
      if let finding = findings.first { request.audit(finding, of: binding, stored: entry.value) }
      if binding.warns {
        for finding in findings {
          request.warn("Validation failed for \(source): \(finding.message)")
        }
      }
      guard let finding = (binding.denies ? findings.first : nil) ?? annotationFailure else {
        continue
      }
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
