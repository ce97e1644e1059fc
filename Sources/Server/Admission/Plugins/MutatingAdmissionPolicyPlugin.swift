import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Applies the bound MutatingAdmissionPolicies, ordered by binding name.
final class MutatingAdmissionPolicyPlugin: DynamicMutatingAdmission {
  let name: String = "MutatingAdmissionPolicy"

  private static let prefix: Key = Key(
    resource: "mutatingadmissionpolicybindings", group: ResourceInfo.admissionGroup, namespace: "",
    name: "")

  fileprivate let policies: CompiledObjects<MutatingPolicy> = CompiledObjects { MutatingPolicy($0) }
  fileprivate let bindings: CompiledObjects<PolicyBinding> = CompiledObjects { PolicyBinding($0) }

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.isCreateOrUpdate && !target.skipsPolicies
  }

  func mutator(in cluster: AdmissionCluster) -> (any DynamicMutator)? {
    let state = cluster.snapshot()
    let bindings = state.entries(prefix: Self.prefix)
    return bindings.isEmpty ? nil : PolicyMutator(plugin: self, bindings: bindings, state: state)
  }
}

private struct PolicyMutator: DynamicMutator {
  /// A policy with one binding and one parameter object.
  private struct Invocation {
    var policy: MutatingPolicy
    var binding: PolicyBinding
    var parameters: JSONValue?
    /// The version in which the policy sees the object.
    var version: ResourceInfo

    var id: String { "\(policy.head.name) \(binding.name) \(parameters?.meta.uid ?? "")" }
  }

  let plugin: MutatingAdmissionPolicyPlugin
  let bindings: [Entry]
  let state: any KeyspaceReader
  var round: Reinvocation<String> = Reinvocation(looksAtOwnChanges: true)

  var hasChanged: Bool { round.hasChanged }

  /// Applies the policies.
  ///
  /// - Throws: 403 that lists every failed policy with `failurePolicy: Fail`.
  mutating func mutate(
    _ object: inout JSONValue, _ request: AdmissionRequest, isReinvocation: Bool
  ) async throws(APIStatus) {
    round.begin(with: object, isSecond: isReinvocation)
    var attributes = try request.attributes(object, state)
    var failures: [String] = []
    for invocation in try invocations(attributes, request) where round.includes(invocation.id) {
      let version = invocation.version
      let kind = version.sent(to: request.subresource)
      let schema =
        version.custom?.fieldManager(subresource: "").applySchema
        ?? Catalogue.shared.applySchema(ofType: kind.typeName)
      let converted = try await request.convert(attributes, to: version)
      guard let original = converted.object else { continue }
      let outcome = invocation.policy.mutate(
        converted, parameters: invocation.parameters, schema: schema
      ) { MutationResult.completed($0, like: original, kind, isStrict: true) }
      if let message = outcome.malformed { throw .internalError(message) }
      if !invocation.policy.head.ignoresFailures {
        failures += outcome.problems.map {
          Self.failure(invocation.policy, invocation.binding, $0)
        }
      }
      guard outcome.isInvoked else { continue }
      let hasChanged = outcome.object != original
      if hasChanged {
        object = try await request.cluster.convert(
          outcome.object, from: version, to: request.resource)
        attributes.object = object
      }
      round.note(
        invocation.id, hasChanged: hasChanged, isReinvoked: invocation.policy.isReinvoked)
    }
    guard failures.isEmpty else { throw Self.denial(failures, reason: "Invalid", request) }
    round.end(with: object)
  }

  private func invocations(_ attributes: AdmissionAttributes, _ request: AdmissionRequest)
    throws(APIStatus) -> [Invocation]
  {
    var found: [Invocation] = []
    for entry in bindings {
      let binding = try plugin.bindings.value(of: entry)
      let key = Key(
        resource: "mutatingadmissionpolicies", group: ResourceInfo.admissionGroup, namespace: "",
        name: binding.policyName)
      guard let stored = state.get(key) else { continue }
      let policy = try plugin.policies.value(of: stored)
      guard let version = request.matchingVersion(attributes, policy.head, binding) else {
        continue
      }
      switch request.cluster.parameters(of: policy.head, binding, attributes, state) {
      case .failure(let error):
        if policy.head.ignoresFailures { continue }
        let message =
          error.isOfPolicy
          ? "policy \(GoFormat.quoted(policy.head.name)) denied request: \(error.text)"
          : Self.failure(policy, binding, error.text)
        throw Self.denial([message], reason: "Forbidden", request)
      case .success(let parameters):
        found += parameters.map {
          Invocation(policy: policy, binding: binding, parameters: $0, version: version)
        }
      }
    }
    return found
  }

  private static func failure(_ policy: MutatingPolicy, _ binding: PolicyBinding, _ cause: String)
    -> String
  {
    "policy '\(policy.head.name)' with binding '\(binding.name)' denied request: \(cause)"
  }

  private static func denial(_ failures: [String], reason: String, _ request: AdmissionRequest)
    -> APIStatus
  {
    var status = request.forbidden(request.name, "")
    status.message = failures.first ?? ""
    status.reason = reason
    status.causes = failures.map { APIStatus.Cause(reason: "", message: $0, field: "") }
    return status
  }
}
