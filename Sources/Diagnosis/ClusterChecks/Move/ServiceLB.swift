import JSONDocument
import KubernetesCore
import YAMLDocument

/// The rules of k3s's ServiceLB, which runs a DaemonSet with host ports for each Service. Pure.
package struct ServiceLB {
  package static let enableLabel: String = prefix + "enablelb"
  package static let poolLabel: String = prefix + "lbpool"
  /// On its DaemonSets and pods.
  package static let serviceLabel: String = prefix + "svcname"
  private static let prefix: String = "svccontroller.k3s.cattle.io/"
  /// ServiceLB's own, and those for a node that is cordoned or down.
  private static let tolerations: [JSONValue] = [
    ["key": "node-role.kubernetes.io/master", "operator": "Exists", "effect": "NoSchedule"],
    ["key": "node-role.kubernetes.io/control-plane", "operator": "Exists", "effect": "NoSchedule"],
    ["key": "CriticalAddonsOnly", "operator": "Exists"],
    ["key": "node.kubernetes.io/unschedulable", "operator": "Exists"],
    ["key": "node.kubernetes.io/not-ready", "operator": "Exists"],
    ["key": "node.kubernetes.io/unreachable", "operator": "Exists"],
  ]

  /// Whether any Node has `enableLabel`. Otherwise all nodes serve, and pools have no effect.
  package let selectsNodes: Bool
  /// The nodes of its pods, by Service.
  private var placements: [ObjectKey: Set<String>] = [:]

  package init(nodes: [JSONValue], pods: [JSONValue] = []) {
    selectsNodes = nodes.contains { $0.meta.label(Self.enableLabel) != nil }
    for pod in pods.map({ CoreV1.Pod($0) }) where pod.isActive {
      guard let name = pod.metadata.label(Self.serviceLabel) else { continue }
      let namespace = pod.metadata.label(Self.prefix + "svcnamespace") ?? pod.metadata.namespace
      placements[ObjectKey(namespace: namespace, name: name), default: []].insert(pod.spec.nodeName)
    }
  }

  package static func handles(_ service: CoreV1.Service) -> Bool {
    service.spec.type == "LoadBalancer" && service.spec.loadBalancerClass.isEmpty
  }

  /// Returns the ranges of the field, or else of the annotation, which service proxies ignore.
  package static func sourceRanges(of service: CoreV1.Service) -> [String] {
    let field = service.spec.loadBalancerSourceRanges
    let annotation = service.metadata.annotation(
      "service.beta.kubernetes.io/load-balancer-source-ranges")
    return field.isEmpty
      ? (annotation ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init) : field
  }

  package func isEnabled(on node: CoreV1.Node) -> Bool {
    !selectsNodes || node.metadata.label(Self.enableLabel) == "true"
  }

  /// Returns the effective pool of a Service or Node.
  package func pool(of object: JSONValue) -> String? {
    object.meta.label(Self.poolLabel).flatMap { selectsNodes && !$0.isEmpty ? $0 : nil }
  }

  /// Whether a node has a pod for the Service. Labels and taints decide if there is no such pod,
  /// or if the node would get one only when it is ready.
  func runs(_ service: CoreV1.Service, on node: CoreV1.Node) -> Bool {
    if let nodes = placements[service.json.key] {
      if nodes.contains(node.metadata.name) { return true }
      if node.isReady { return false }
    }
    guard isEnabled(on: node), pool(of: service.json).map({ $0 == pool(of: node.json) }) ?? true
    else { return false }
    let added = service.metadata.annotation(Self.prefix + "tolerations")
      .flatMap { try? YAMLReader.read(Array($0.utf8)).value }?.arrayValue
    return node.spec.taints.allSatisfy { taint in
      taint.effect == "PreferNoSchedule"
        || (Self.tolerations + (added ?? [])).contains {
          Toleration.tolerates($0, taint: taint.json)
        }
    }
  }
}
