import JSONDocument
import KubernetesCore

/// Decides which node addresses each Service of type LoadBalancer gets.
///
/// Service proxies forward every address in a Service's status, so publishing an address is what
/// opens its ports. A node serves a Service only if all of its ports are free there.
struct LoadBalancerPlanner: Sendable {
  /// The class that selects this implementation explicitly.
  static let className: String = "taffrail.dev/node"
  /// The condition that reports the outcome, and marks the status as written by this controller.
  static let conditionType: String = "taffrail.dev/LoadBalancerReady"

  private struct Slot: Hashable {
    var address: String
    var port: TransportPort
  }

  /// If false, published addresses are withdrawn.
  var isEnabled: Bool = true
  /// The relevant Services and those with node ports, which conflict too.
  var services: [CoreV1.Service]
  var nodes: [LoadBalancerNode]
  /// The endpoints of Services of type LoadBalancer.
  var endpoints: [ObjectKey: [DiscoveryV1.Endpoint]] = [:]
  /// The pods that have a `hostPort`.
  var hostPortPods: [CoreV1.Pod] = []
  var now: Timestamp

  /// Whether a Service may need a new status.
  static func isRelevant(_ service: CoreV1.Service) -> Bool {
    service.spec.type == "LoadBalancer" || hasCondition(service)
  }

  /// The host ports of a pod that is bound to a node and has not finished.
  static func hostPorts(of pod: CoreV1.Pod) -> [TransportPort] {
    // A hostNetwork pod listens itself, and its node reports that.
    guard !pod.spec.nodeName.isEmpty, !pod.isTerminal, pod.spec.hostNetwork != true else {
      return []
    }
    return (pod.spec.initContainers + pod.spec.containers).flatMap(\.ports)
      .filter { $0.hostPort ?? 0 > 0 }.map { TransportPort($0.protocol, $0.hostPort) }
  }

  /// Returns the Services whose status must change, each with its new status.
  func changes() -> [(service: CoreV1.Service, status: CoreV1.ServiceStatus)] {
    let owned = services.filter { Self.isRelevant($0) && Self.ownsStatus(of: $0) }
      .sorted { ($0.metadata.creationText, $0.json.key) < ($1.metadata.creationText, $1.json.key) }
    var holders = fixedHolders()
    // A Service keeps the ports that it has; free ones go to the oldest Service.
    for service in owned where isServed(service) {
      for slot in Self.publishedSlots(of: service) where holders[slot] == nil {
        holders[slot] = Self.title(of: service)
      }
    }
    return owned.compactMap { service in
      var status = service.status
      if isServed(service) {
        publish(service, in: &status, holders: &holders)
      } else if Self.hasCondition(service) {
        status.loadBalancer.ingress = []
        status.conditions.removeAll { $0.type == Self.conditionType }
      }
      return status == service.status ? nil : (service, status)
    }
  }

  private func isServed(_ service: CoreV1.Service) -> Bool {
    let spec = service.spec
    return isEnabled && spec.type == "LoadBalancer"
      && ["", Self.className].contains(spec.loadBalancerClass)
      && service.metadata.label("service.kubernetes.io/service-proxy-name") == nil
  }

  private static func hasCondition(_ service: CoreV1.Service) -> Bool {
    service.status.conditions.contains { $0.type == conditionType }
  }

  /// False if another writer has put an address into the status. Ours always list their ports.
  private static func ownsStatus(of service: CoreV1.Service) -> Bool {
    service.status.loadBalancer.ingress.allSatisfy { hasCondition(service) && !$0.ports.isEmpty }
  }

  private static func title(of service: CoreV1.Service) -> String {
    "Service \(service.metadata.namespace)/\(service.metadata.name)"
  }

  private static func ports(of service: CoreV1.Service) -> [TransportPort] {
    service.spec.ports.map { TransportPort($0.protocol, $0.port) }
  }

  private static func publishedSlots(of service: CoreV1.Service) -> [Slot] {
    let wanted = ports(of: service)
    return service.status.loadBalancer.ingress.flatMap { ingress in
      ingress.ports.map { Slot(address: ingress.ip, port: TransportPort($0.protocol, $0.port)) }
    }.filter { wanted.contains($0.port) }
  }

  /// The users of ports that always take precedence: the node, node ports and host ports.
  private func fixedHolders() -> [Slot: String] {
    let wanted = Set(services.filter(isServed).flatMap(Self.ports))
    let nodePorts = services.flatMap { service in
      let ports =
        service.spec.ports.map { TransportPort($0.protocol, $0.nodePort) }
        + [TransportPort("TCP", service.spec.healthCheckNodePort)]
      return ports.filter(wanted.contains).map { ($0, Self.title(of: service)) }
    }
    let pods = Dictionary(grouping: hostPortPods, by: \.spec.nodeName)
    var holders: [Slot: String] = [:]
    for node in nodes {
      let hostPorts = (pods[node.name] ?? []).flatMap { pod in
        Self.hostPorts(of: pod).map { ($0, "the hostPort of a pod") }
      }
      for (port, holder) in nodePorts + hostPorts + node.reservedPorts.map({ ($0, "the host") }) {
        holders[Slot(address: node.address, port: port)] = holder
      }
    }
    return holders
  }

  private func publish(
    _ service: CoreV1.Service, in status: inout CoreV1.ServiceStatus, holders: inout [Slot: String]
  ) {
    let title = Self.title(of: service)
    let endpoints = endpoints[service.json.key] ?? []
    var addresses: [String] = []
    var conflict: String?
    for node in candidates(for: service, endpoints: endpoints) {
      // The listener of a hostNetwork pod is the Service's own backend.
      let isBackend = endpoints.contains { $0.addresses.contains(node.address) }
      let slots = Self.ports(of: service).map { Slot(address: node.address, port: $0) }
      let taken = slots.compactMap { slot -> String? in
        let listens = node.listeningPorts.contains(slot.port) && !isBackend
        guard let holder = holders[slot] ?? (listens ? "the host" : nil), holder != title else {
          return nil
        }
        return "Port \(slot.port) of node \(node.name) is used by \(holder)"
      }
      conflict = conflict ?? taken.first
      guard taken.isEmpty, !addresses.contains(node.address) else { continue }
      addresses.append(node.address)
      for slot in slots { holders[slot] = title }
    }
    let ports = service.spec.ports.map { port -> JSONValue in
      ["port": .int(port.port ?? 0), "protocol": .string(port.protocol)]
    }
    status.loadBalancer.ingress = addresses.map {
      CoreV1.LoadBalancerIngress(["ip": .string($0), "ipMode": "VIP", "ports": .array(ports)])
    }
    var (reason, message) = ("NodesAssigned", conflict ?? "The Service is available on its nodes")
    if addresses.isEmpty {
      (reason, message) =
        conflict.map { ("PortConflict", "\($0); choose another port") }
        ?? ("NoEligibleNode", Self.requirement(of: service))
    }
    var conditions = status.conditions.map(\.json)
    let condition: JSONValue = [
      "type": .string(Self.conditionType), "status": addresses.isEmpty ? "False" : "True",
      "reason": .string(reason), "message": .string(message),
    ]
    Conditions.set(condition, in: &conditions, now: now.rfc3339())
    status.conditions = conditions.map { MetaV1.Condition($0) }
  }

  private func candidates(for service: CoreV1.Service, endpoints: [DiscoveryV1.Endpoint])
    -> [LoadBalancerNode]
  {
    let spec = service.spec
    // Terminating endpoints that still serve receive traffic if their node has no ready one.
    let serving = Set(
      endpoints.filter { $0.conditions.serving ?? $0.conditions.ready ?? true }.map(\.nodeName))
    return nodes.filter { node in
      ["", node.address].contains(spec.loadBalancerIP)
        && (spec.externalTrafficPolicy != "Local" || serving.contains(node.name))
    }.sorted { $0.name < $1.name }
  }

  private static func requirement(of service: CoreV1.Service) -> String {
    var needs: [String] = []
    if !service.spec.loadBalancerIP.isEmpty { needs.append("the address in spec.loadBalancerIP") }
    if service.spec.externalTrafficPolicy == "Local" { needs.append("a ready pod of the Service") }
    return "Waiting for a ready node" + (needs.isEmpty ? "" : " with ")
      + needs.joined(separator: " and ")
  }
}
