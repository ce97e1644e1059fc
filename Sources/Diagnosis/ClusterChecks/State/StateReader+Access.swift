import APIRegistry
import APIServer
import JSONDocument
import KubernetesCore
import ServiceProxy

/// The NetworkPolicies of a state, applied to one pod of each workload.
struct WorkloadNetwork {
  let evaluator: PolicyEvaluator
  /// The index of each workload's pod in `evaluator`.
  let indexes: [Subject: Int]

  /// Returns nil if a workload is unknown, or the server lacks the port.
  func allows(from client: Subject, to server: PodSource, port: CoreV1.ServicePort) -> Bool? {
    guard let source = indexes[client], let target = indexes[server.subject],
      let port = Self.port(port, of: server)
    else { return nil }
    return evaluator.allows(from: source, to: target, port: port)
  }

  static func port(_ port: CoreV1.ServicePort, of server: PodSource) -> PolicyEvaluator.Port? {
    server.number(of: port.target).map { .init(number: Int($0), protocol: port.protocol) }
  }
}

extension StateReader {
  /// The index that the API server's authorizer would have.
  var accessPolicy: AccessPolicy {
    shared("policy", for: Subject(.rbac("roles"))) {
      var policy = AccessPolicy()
      for resource in ["roles", "clusterroles", "rolebindings", "clusterrolebindings"] {
        for (subject, value) in list(Subject(.rbac(resource))) {
          policy.set(subject.key, to: value)
        }
      }
      return policy
    }
  }

  /// Whether the state has NetworkPolicies that may be enforced.
  var hasNetworkPolicies: Bool { !list(Subject(.networkPolicies)).isEmpty && !lacksPolicyEnforcer }

  var namespaceLabels: [String: JSONObject] {
    shared("labels", for: Subject(.namespaces)) {
      Dictionary(
        list(Subject(.namespaces)).map { ($0.subject.name, $0.value.meta.labelObject ?? [:]) }
      ) { $1 }
    }
  }

  var network: WorkloadNetwork {
    shared("network", for: Subject(.networkPolicies)) {
      let workloads = podSources(in: "")
      return WorkloadNetwork(
        evaluator: PolicyEvaluator(
          policies: list(Subject(.networkPolicies)).map(\.value), namespaces: namespaceLabels,
          pods: workloads.map { (runningPod(of: $0) ?? $0.nextPod).json }),
        indexes: Dictionary(zip(workloads.map(\.subject), workloads.indices)) { $1 })
    }
  }
}

extension UserInfo {
  init(account name: String, in namespace: String) {
    self.init(
      name: "system:serviceaccount:\(namespace):\(name)",
      groups: [
        "system:serviceaccounts", "system:serviceaccounts:\(namespace)", "system:authenticated",
      ])
  }
}
