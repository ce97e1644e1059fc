import JSONDocument
import Keyspace
import KubernetesAPI

extension Registry {
  static let mutatingBindingPrefix = Key(
    resource: "mutatingadmissionpolicybindings", group: policyGroup, namespace: "", name: "")

  /// A policy by a binding and one of its parameters.
  private struct Invocation {
    var policy: MutatingPolicy
    var binding: PolicyBinding
    var parameters: JSONValue?
    /// The version in which the policy sees the object.
    var info: ResourceInfo

    var id: String { "\(policy.head.name) \(binding.name) \(parameters?.uid ?? "")" }
  }

  /// Changes an object by the MutatingAdmissionPolicies that are bound, in the order of their
  /// bindings' names.
  ///
  /// - Throws: 403 with every policy that could not do its work and may not be ignored.
  func applyPolicies(
    to attributes: inout AdmissionAttributes, _ info: ResourceInfo, _ mutators: Mutators,
    _ round: inout Reinvocation<String>
  ) async throws(APIStatus) {
    var failures: [String] = []
    for invocation in try invocations(mutators.bindings, attributes, info, mutators.state)
    where round.includes(invocation.id) {
      let seen = invocation.info
      let schema =
        seen.custom?.fieldManager(subresource: "").applySchema
        ?? catalogue.applySchema(ofType: seen.sent(to: attributes.subresource).typeName)
      let shown = try await self.attributes(attributes, from: info, in: seen)
      guard let original = shown.object else { return }
      var outcome = invocation.policy.mutate(
        shown, parameters: invocation.parameters, schema: schema
      ) {
        Self.completed($0, like: original, seen.sent(to: attributes.subresource), isStrict: true)
      }
      if let problem = outcome.malformed { throw .internalError(problem) }
      if !invocation.policy.head.ignoresFailures {
        failures += outcome.problems.map { Self.failure(invocation, $0) }
      }
      guard outcome.isInvoked else { continue }
      let hasChanged = outcome.object != original
      if hasChanged {
        outcome.object = try await convert(outcome.object, from: seen, to: info)
        attributes.object = outcome.object
      }
      round.note(
        invocation.id, hasChanged: hasChanged, isReinvoked: invocation.policy.isReinvoked)
    }
    if !failures.isEmpty {
      throw Self.refusal(failures, reason: "Invalid", info, name: attributes.name)
    }
  }

  private static func refusal(
    _ failures: [String], reason: String, _ info: ResourceInfo, name: String
  ) -> APIStatus {
    var status = APIStatus.forbidden(info.gvr, name: name, "")
    status.message = failures.first ?? ""
    status.reason = reason
    status.causes = failures.map { APIStatus.Cause(reason: "", message: $0, field: "") }
    return status
  }

  private static func failure(_ invocation: Invocation, _ problem: String) -> String {
    failure(invocation.policy.head.name, invocation.binding.name, problem)
  }

  private static func failure(_ policy: String, _ binding: String, _ problem: String) -> String {
    "policy '\(policy)' with binding '\(binding)' denied request: \(problem)"
  }

  private func invocations(
    _ bindings: [Entry], _ attributes: AdmissionAttributes, _ info: ResourceInfo,
    _ state: any KeyspaceReader
  ) throws(APIStatus) -> [Invocation] {
    var found: [Invocation] = []
    for entry in bindings {
      let binding = try policies.bindings.value(of: entry)
      let key = Key(
        resource: "mutatingadmissionpolicies", group: Self.policyGroup, namespace: "",
        name: binding.policyName)
      guard let stored = state.get(key) else { continue }
      let policy = try policies.mutating.value(of: stored)
      guard let seen = versionSeen(of: attributes, info, by: policy.head, binding) else {
        continue
      }
      switch parameters(of: policy.head, binding, attributes, state) {
      case .failure(let problem):
        if policy.head.ignoresFailures { continue }
        let message =
          problem.isOfPolicy
          ? "policy \(GoFormat.quoted(policy.head.name)) denied request: \(problem.text)"
          : Self.failure(policy.head.name, binding.name, problem.text)
        throw Self.refusal([message], reason: "Forbidden", info, name: attributes.name)
      case .success(let parameters):
        found += parameters.map {
          Invocation(policy: policy, binding: binding, parameters: $0, info: seen)
        }
      }
    }
    return found
  }

  /// Of which other kind a mutation has made an object; nil where it is of the same.
  static func mismatch(of changed: JSONValue, like object: JSONValue, _ info: ResourceInfo)
    -> KindMismatch?
  {
    guard changed["kind"] != object["kind"] || changed["apiVersion"] != object["apiVersion"] else {
      return nil
    }
    return KindMismatch(
      kind: changed["kind"]?.stringValue ?? "",
      apiVersion: changed["apiVersion"]?.stringValue ?? "",
      expected: info.kind, expectedVersion: info.apiVersion)
  }

  /// What a mutation leaves, with defaults and nothing that the type does not know.
  ///
  /// - Parameter isStrict: whether what it does not know is a problem.
  static func completed(
    _ changed: JSONValue, like object: JSONValue, _ info: ResourceInfo, isStrict: Bool = false
  ) -> Result<JSONValue, MutationProblem> {
    guard changed.objectValue != nil else {
      return .failure(MutationProblem("the mutation result is not an object"))
    }
    if let mismatch = mismatch(of: changed, like: object, info) {
      return .failure(MutationProblem(mismatch.reason, isMalformed: true))
    }
    var changed = changed
    let findings = FieldValidation.prune(&changed, resource: info)
    if let mismatch = findings.mismatch {
      return .failure(MutationProblem(mismatch.message, isMalformed: true))
    }
    if isStrict, !findings.unknown.isEmpty {
      return .failure(
        MutationProblem(
          "strict decoding error: \(findings.messages.joined(separator: ", "))", isMalformed: true))
    }
    Defaulting.apply(to: &changed, resource: info)
    return .success(changed)
  }
}
