import JSONDocument
import KubernetesCore
import ServiceProxy

/// Do NetworkPolicies let a workload reach the cluster's DNS?
///
/// The built-in DNS has no pods. The kubelets exempt it from policies, and an add-on does not.
enum DNSPolicyCheck: WorkloadCheck {
  /// The severity for a workload that needs DNS, and the end of the message.
  private typealias Denial = (severity: Finding.Severity, detail: String)

  static let service: Subject = Subject(.services, namespace: system, name: "kube-dns")

  private static let system: String = "kube-system"
  private static let label: (key: String, value: String) = ("k8s-app", "kube-dns")
  private static let port: PolicyEvaluator.Port = .init(number: 53, protocol: "UDP")

  static func findings(of workload: PodSource, in state: StateReader) -> [Finding] {
    guard state.hasNetworkPolicies, workload.usesClusterDNS,
      let index = state.network.indexes[workload.subject]
    else { return [] }
    guard
      let denial = denialOfNodes(to: workload, at: index, in: state)
        ?? denialOfPods(to: workload, in: state)
    else { return [] }
    // A pod that may open no connection needs no names, and one that runs without them may use none.
    // A rule for the usual DNS pods shows that it does.
    let needsNames =
      !state.connections(from: workload).isEmpty
      || !state.state.isForeign && state.hasPolicyAddOn && !isAssumedDenied(workload, in: state)
      || state.existed(workload.subject) && state.network.evaluator.admitsEgress(of: index)
    return [
      Finding(
        needsNames ? denial.severity : .warning, .connectionDenied, workload.subject, aspect: "dns",
        "a NetworkPolicy denies its DNS queries" + denial.detail)
    ]
  }

  private static func denialOfNodes(to workload: PodSource, at index: Int, in state: StateReader)
    -> Denial?
  {
    let evaluator = state.network.evaluator
    guard !evaluator.allowsEveryAddress(from: index, port: port) else { return nil }
    let inputs = [StateReader.settingsMap.collection, Subject(.endpointSlices, namespace: system)]
    guard state.state.isForeign || inputs.allSatisfy(state.canList) else {
      state.assume(service, "is reachable under the NetworkPolicies")
      return nil
    }
    guard state.hasPolicyAddOn else { return nil }
    let servers = builtInServers(in: state)
    let denied = servers.filter { !evaluator.allows(from: index, toOutside: $0, port: port) }
    guard let example = denied.min() else { return nil }
    // A query leaves its node only during a failover.
    let isCutOff =
      denied == servers
      || state.pods(of: workload).contains {
        IPAddress($0.status.hostIP).map(denied.contains) == true
      }
    return (
      isCutOff ? .harm : .warning,
      ", because an add-on enforces it and the built-in DNS has no pods; run CoreDNS, or allow UDP "
        + "and TCP port 53 to the nodes' addresses, such as \(example)"
    )
  }

  /// Returns the addresses of the kubelets that are endpoints of `service`.
  private static func builtInServers(in state: StateReader) -> Set<IPAddress> {
    state.shared("builtIn", for: service) {
      let slices = state.slices(of: service).filter {
        $0.metadata.label("endpointslice.kubernetes.io/managed-by") == "dns-controller.taffrail.dev"
      }
      return Set(slices.flatMap(\.endpoints).flatMap(\.addresses).compactMap { IPAddress($0) })
    }
  }

  private static func denialOfPods(to workload: PodSource, in state: StateReader) -> Denial? {
    let isVisible =
      !state.state.isForeign
      || [GroupVersionResource.services, .deployments].allSatisfy {
        state.canList(Subject($0, namespace: system))
      }
    guard isVisible ? isDenied(workload, in: state) : isAssumedDenied(workload, in: state) else {
      return nil
    }
    return (
      isVisible ? .harm : .unknown,
      "; allow UDP and TCP port 53 to the DNS pods in \(system)"
        + (isVisible ? "" : ", which are assumed to have the label \(label.key)=\(label.value)")
    )
  }

  private static func isDenied(_ workload: PodSource, in state: StateReader) -> Bool {
    let verdicts = servers(in: state).compactMap { server, port in
      state.network.allows(from: workload.subject, to: server, port: port)
    }
    return !verdicts.isEmpty && !verdicts.contains(true)
  }

  private static func servers(in state: StateReader) -> [(PodSource, CoreV1.ServicePort)] {
    state.shared("dns", for: Subject(.services, namespace: system)) {
      // With NodeLocal DNSCache, queries go to the pod's own node.
      guard state.object(Subject(.daemonSets, namespace: system, name: "node-local-dns")) == nil
      else { return [] }
      return state.list(Subject(.services, namespace: system))
        .filter { $0.subject == service || $0.value.meta.label(label.key) == label.value }
        .flatMap { subject, service in
          CoreV1.Service(service).spec.ports.filter { $0.port == 53 && $0.protocol == "UDP" }
            .flatMap { port in state.backends(of: subject).map { ($0, port) } }
        }
    }
  }

  /// Evaluates the policies of the workload's namespace against a DNS pod with the usual labels.
  private static func isAssumedDenied(_ workload: PodSource, in state: StateReader) -> Bool {
    let policies = Subject(.networkPolicies, namespace: workload.subject.namespace)
    let denied: Set<Subject> = state.shared("dns", for: policies) {
      var server = CoreV1.Pod()
      (server.metadata.namespace, server.metadata.name) = (system, label.value)
      server.metadata.labels[label.key] = label.value
      let clients = state.podSources(in: policies.namespace)
      let evaluator = PolicyEvaluator(
        policies: state.list(policies).map(\.value),
        namespaces: state.namespaceLabels.merging(
          [system: ["kubernetes.io/metadata.name": .string(system)]]) { known, _ in known },
        pods: clients.map(\.nextPod.json) + [server.json])
      return Set(
        clients.indices.filter {
          !evaluator.allows(from: $0, to: clients.count, port: port)
        }.map { clients[$0].subject })
    }
    return denied.contains(workload.subject)
  }
}
