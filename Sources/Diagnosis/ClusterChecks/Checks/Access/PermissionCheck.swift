import APIRegistry
import APIServer
import JSONDocument
import KubernetesCore

/// Do the pods of a workload keep the permissions that they had?
enum PermissionCheck: WorkloadCheck {
  static func findings(of workload: PodSource, in state: StateReader) -> [Finding] {
    guard let earlier = state.earlier, let old = earlier.podSource(workload.subject),
      let before = user(of: old, in: earlier),
      workload.subject.isOne(of: .cronJobs) || old.existing > 0
    else { return [] }
    // Without a token of its own, a pod keeps only what every client may do.
    let after = user(of: workload, in: state, since: earlier)
    guard before != after || hasChangedRoles(state, since: earlier) else { return [] }
    let own = workload.subject.namespace
    let scopes = Set([own] + (boundNamespaces(in: earlier)[own] ?? [])).sorted()
    let remaining = after ?? UserInfo(name: "", groups: before.groups)
    var lost: [String] = []
    for namespace in [""] + scopes {
      let missing = RuleCoverage.missing(
        earlier.accessPolicy.rules(for: before, namespace: namespace),
        from: state.accessPolicy.rules(for: remaining, namespace: namespace))
      let place = namespace.isEmpty ? " in all namespaces" : " in \(namespace)"
      lost += RuleCoverage.compact(missing).map { rule in
        let object = (rule.resources + rule.names + rule.paths).joined(separator: " ")
        return "\(rule.verbs.joined(separator: "/")) \(object)\(place)"
      }
      // The rules of a ClusterRole that the caller may not read are unknown.
      if !state.canList(Subject(.rbac("clusterroles"))) {
        let kept = state.accessPolicy.missingRoles(of: remaining, namespace: namespace)
        lost += earlier.accessPolicy.missingRoles(of: before, namespace: namespace)
          .filter { !kept.contains($0) }
          .map { "the role \($0.split(separator: "\"").dropFirst().first ?? "")\(place)" }
      }
      // Each namespace would repeat the cluster-wide rules.
      if !lost.isEmpty, namespace.isEmpty { break }
    }
    guard !lost.isEmpty else {
      if before != after, !state.canList(Subject(.rbac("clusterrolebindings"))) {
        let account = Subject(.serviceAccounts, namespace: own, name: old.accountName)
        state.assume(account, "has permissions that the pods lose")
      }
      return []
    }
    let cause = after == nil ? "have no valid token for" : "lose permissions of"
    return [
      Finding(
        .harm, .permissionLost, workload.subject,
        "its pods \(cause) the account \(old.accountName): \(listed(lost))")
    ]
  }

  /// Returns the identity of the pods; nil if they have no token, or that of a deleted account.
  static func user(
    of workload: PodSource, in state: StateReader, since earlier: StateReader? = nil
  ) -> UserInfo? {
    let namespace = workload.subject.namespace
    let subject = Subject(.serviceAccounts, namespace: namespace, name: workload.accountName)
    let account = state.object(subject).map(CoreV1.ServiceAccount.init)
    let hasToken =
      workload.spec.automountServiceAccountToken ?? account?.automountServiceAccountToken ?? true
      || workload.spec.volumes.flatMap(\.projected.sources).contains {
        $0.serviceAccountToken.isPresent
      }
    if let earlier, let uid = earlier.object(subject)?.meta.uid, uid != account?.metadata.uid,
      let pod = earlier.podSource(workload.subject).flatMap(earlier.runningPod),
      state.pods(of: workload).contains(where: { $0.metadata.uid == pod.metadata.uid })
    {
      return nil
    }
    return hasToken ? UserInfo(account: workload.accountName, in: namespace) : nil
  }

  private static func hasChangedRoles(_ state: StateReader, since earlier: StateReader) -> Bool {
    state.shared("hasChanged", for: Subject(.rbac("roles"))) {
      ["roles", "clusterroles", "rolebindings", "clusterrolebindings"].contains { resource in
        let collection = Subject(.rbac(resource))
        return state.entries(collection).map(\.value) != earlier.entries(collection).map(\.value)
      }
    }
  }

  /// The namespaces whose RoleBindings name accounts, by the namespace of those accounts.
  static func boundNamespaces(in state: StateReader) -> [String: Set<String>] {
    state.shared("namespaces", for: Subject(.rbac("rolebindings"))) {
      var bound: [String: Set<String>] = [:]
      for (binding, value) in state.list(Subject(.rbac("rolebindings"))) {
        for subject in RoleBindingView(value).subjects where subject.kind == "ServiceAccount" {
          bound[subject.namespace(or: binding.namespace), default: []].insert(binding.namespace)
        }
      }
      return bound
    }
  }
}
