import JSONDocument
import KubernetesClient
import KubernetesCore

/// Says in the status of ValidatingAdmissionPolicies how their expressions fit the kinds that they are
/// about.
enum PolicyStatusController {
  static let policies = GroupVersionResource(
    group: "admissionregistration.k8s.io", resource: "validatingadmissionpolicies")

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let policies = context.informers.informer(policies)
    let definitions = context.informers.informer(ServedDefinition.definitions)
    let queue = WorkQueue<ObjectKey>()
    policies.addHandler { queue.add($0.key, for: $0) }
    definitions.addHandler { delta in
      // Policies may come before the kinds that they are about, and stay when these change.
      guard let group = (delta.new ?? delta.old)?.at("spec", "group")?.stringValue else { return }
      for policy in policies.list() where isAbout(policy, group) {
        queue.add(ObjectKey(policy), cause: delta.revision)
      }
    }
    return {
      await context.run(queue) { key in
        guard let policy = policies[key], !policy.meta.isBeingDeleted else { return nil }
        var status = policy["status"] ?? [:]
        status["observedGeneration"] = .int(policy.meta.generation)
        status["typeChecking"] = context.options.policyTypeChecker?(policy, definitions.list())
        try await context.updateStatusIfPresent(Self.policies, of: policy, to: status)
        return nil
      }
    }
  }

  private static func isAbout(_ policy: JSONValue, _ group: String) -> Bool {
    let rules = policy.at("spec", "matchConstraints", "resourceRules")?.arrayValue ?? []
    return rules.contains { $0.texts("apiGroups").contains(group) }
  }
}
