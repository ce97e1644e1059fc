import JSONDocument
import KubernetesCore
import ServiceProxy

/// Are NetworkPolicies enforced, and do they leave a Service any client, and the clients that it had?
enum ServicePolicyCheck: Check {
  static let resources: [GroupVersionResource] = [.services, .networkPolicies]

  static func findings(of subject: Subject, _ object: JSONValue, in state: StateReader) -> [Finding]
  {
    guard subject.isOne(of: .services) else { return findings(ofPolicy: subject, in: state) }
    guard state.hasNetworkPolicies else { return [] }
    let (spec, network) = (CoreV1.Service(object).spec, state.network)
    let backends = state.backends(of: subject)
    let seesAll = state.canList(Subject(.pods))
    let verdicts = backends.flatMap { server in
      spec.ports.compactMap { port -> Bool? in
        guard let index = network.indexes[server.subject],
          let port = WorkloadNetwork.port(port, of: server)
        else { return nil }
        return network.evaluator.admitsClients(
          to: index, port: port, assumesOtherNamespaces: !seesAll)
      }
    }
    // The pods of a headless Service are often each other's only clients.
    if !verdicts.isEmpty, !verdicts.contains(true), spec.clusterIP != "None" {
      return [
        Finding(
          state.existed(subject) ? .harm : .warning, .connectionDenied, subject,
          "NetworkPolicies admit no client to any of its ports")
      ]
    }
    guard let earlier = state.earlier, state.existed(subject) else { return [] }
    let (before, oldBackends) = (earlier.network, earlier.backends(of: subject))
    let isIsolated = backends.contains {
      network.indexes[$0.subject].map(network.evaluator.isolatesIngress) == true
    }
    let changed = changedWorkloads(in: state, since: earlier)
    let isChanged = backends.contains { changed.all.contains($0.subject) }
    if !seesAll, isIsolated, isChanged, isRestricted(subject, in: state, since: earlier) {
      state.assume(subject, "has clients in other namespaces, which a NetworkPolicy may now deny")
    }
    // `EgressCheck` and `ConnectionCheck` speak for restricted workloads of other namespaces.
    let restricted = Set(changed.restricted)
    let clients =
      (isIsolated ? Array(isChanged ? Set(network.indexes.keys) : changed.all) : changed.restricted)
      .filter {
        isChanged && isIsolated || $0.namespace == subject.namespace || !restricted.contains($0)
      }
    return spec.ports.compactMap { port in
      let lost = clients.filter { client in
        backends.allSatisfy { network.allows(from: client, to: $0, port: port) == false }
          && oldBackends.contains { before.allows(from: client, to: $0, port: port) == true }
      }
      guard !lost.isEmpty, !backends.isEmpty else { return nil }
      return Finding(
        .warning, .connectionDenied, subject, count: lost.count, aspect: port.title,
        "a NetworkPolicy now keeps \(counted(lost.count, "workload")) from its \(port.title): "
          + listed(lost.sorted().map(\.description)))
    }
  }

  private static func findings(ofPolicy policy: Subject, in state: StateReader) -> [Finding] {
    guard state.lacksPolicyEnforcer else { return [] }
    return [
      Finding(
        .warning, .referenceMissing, policy, aspect: "enforcer",
        "is assumed to have no effect, because network-policy is disabled and no DaemonSet can "
          + "enforce it; remove network-policy from the setting `disable`, or install an enforcer")
    ]
  }

  /// Whether a Service's pods have become isolated, or a policy of its namespace was changed.
  private static func isRestricted(
    _ service: Subject, in state: StateReader, since earlier: StateReader
  ) -> Bool {
    let network = earlier.network
    return earlier.backends(of: service).contains {
      network.indexes[$0.subject].map(network.evaluator.isolatesIngress) == false
    }
      || earlier.list(Subject(.networkPolicies, namespace: service.namespace)).contains {
        state.object($0.subject)?.meta.generation != $0.value.meta.generation
      }
  }

  /// Returns the workloads whose labels, namespace or policies differ, and those of them whose
  /// egress is restricted. Only their connections are compared.
  private static func changedWorkloads(in state: StateReader, since earlier: StateReader)
    -> (all: Set<Subject>, restricted: [Subject])
  {
    state.shared("changed", for: Subject(.networkPolicies)) {
      var namespaces: [String: Bool] = [:]
      let all = state.podSources(in: "").filter { workload in
        let name = workload.subject.namespace
        if namespaces[name] == nil {
          let policies = Subject(.networkPolicies, namespace: name)
          namespaces[name] =
            state.namespaceLabels[name] != earlier.namespaceLabels[name]
            || state.list(policies).map(\.value) != earlier.list(policies).map(\.value)
        }
        return namespaces[name] == true
          || earlier.podSource(workload.subject)?.template != workload.template
      }.map(\.subject)
      let network = state.network
      return (
        Set(all), all.filter { network.indexes[$0].map(network.evaluator.isolatesEgress) == true }
      )
    }
  }
}
