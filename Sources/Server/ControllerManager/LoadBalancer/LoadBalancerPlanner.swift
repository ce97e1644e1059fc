import ClusterConfiguration
import JSONDocument
import KubernetesCore
import PortClaims

/// Decides which node addresses each Service of type LoadBalancer gets.
///
/// Service proxies forward every address in a Service's status, so publishing an address is what
/// opens its ports. A node serves a Service only if all of its ports are free there, apart from
/// reserved ones, which the status then omits. Each of the Service's families is decided separately.
///
/// External addresses come first, with `ipMode: Proxy`. Only the nodes that name one forward it, so
/// that no node can divert the traffic of others by naming an address. `PortClaims` say which ports
/// of a floating address each of them forwards.
struct LoadBalancerPlanner: Sendable {
  /// The class that selects this implementation explicitly.
  static let className: String = "taffrail.dev/node"
  /// The condition that reports the outcome, and marks the status as written by this controller.
  static let conditionType: String = LoadBalancerMember.conditionType

  /// The finalizer with which a cloud controller manager, also that of k3s, guards a load balancer.
  static let cleanupFinalizer: String = "service.kubernetes.io/load-balancer-cleanup"
  /// The finalizer of early k3s releases, which no other controller removes.
  static let k3sFinalizer: String = "svccontroller.k3s.cattle.io/daemonset"

  /// A port that is in use on the addresses of some families.
  struct PortUse: Sendable {
    var port: TransportPort
    var families: [IPFamily]
  }

  private typealias Candidate = AddressAssignment.Candidate

  /// If false, published addresses are withdrawn.
  var isEnabled: Bool = true
  /// The relevant Services and those with node ports, which conflict too.
  var services: [CoreV1.Service]
  var nodes: [LoadBalancerNode]
  /// The endpoints of Services of type LoadBalancer.
  var endpoints: [ObjectKey: [DiscoveryV1.Endpoint]] = [:]
  /// The pods that have a `hostPort`.
  var hostPortPods: [CoreV1.Pod] = []
  /// The ports that every node needs in addition to its own `reservedPorts`.
  var reservedPorts: Set<TransportPort> = []
  /// Whether the service proxies forward only the ports that a status lists. kube-proxy forwards
  /// all ports of a Service, and would capture the reserved ones. It also needs `ipMode: VIP`.
  var canOmitPorts: Bool = true
  var now: Timestamp

  /// Whether a Service may need a new status, or to lose a finalizer.
  static func isRelevant(_ service: CoreV1.Service) -> Bool {
    service.spec.type == "LoadBalancer" || hasCondition(service)
      || service.metadata.finalizers.contains { $0 == cleanupFinalizer || $0 == k3sFinalizer }
  }

  /// Whether other users have the ports of a Service on all nodes.
  static func awaitsPorts(_ service: CoreV1.Service) -> Bool {
    service.status.conditions.contains { $0.type == conditionType && $0.reason == "PortConflict" }
  }

  /// The host ports of a pod that is bound to a node and has not finished, apart from loopback's.
  static func hostPorts(of pod: CoreV1.Pod) -> [PortUse] {
    // A hostNetwork pod listens itself, and its node reports that.
    let spec = pod.spec
    guard spec.hasHostPort, !spec.nodeName.isEmpty, !pod.isTerminal, spec.hostNetwork != true else {
      return []
    }
    return (spec.initContainers + spec.containers).flatMap(\.ports)
      .filter { $0.hostPort ?? 0 > 0 && IPAddress($0.hostIP)?.isLoopback != true }.map { port in
        PortUse(
          port: TransportPort(port.protocol, port.hostPort),
          families: IPAddress(port.hostIP).map { [$0.family] } ?? IPFamily.allCases)
      }
  }

  /// Returns the Services whose status must change, each with its new status.
  func changes() -> [(service: CoreV1.Service, status: CoreV1.ServiceStatus)] {
    // An internal address belongs to its node alone.
    let owned = Set(nodes.flatMap(\.addresses.values))
    var planner = self
    planner.nodes = nodes.sorted { $0.name < $1.name }.map { node in
      var node = node
      node.externalAddresses = node.externalAddresses.mapValues {
        $0.filter { !owned.contains($0) }
      }
      return node
    }
    return planner.assignAddresses()
  }

  private func assignAddresses() -> [(service: CoreV1.Service, status: CoreV1.ServiceStatus)] {
    let byAge = services.filter {
      Self.isRelevant($0) && (Self.ownsStatus(of: $0) || !isServed($0))
    }.sorted { ($0.metadata.creationText, $0.json.key) < ($1.metadata.creationText, $1.json.key) }
    // A Service whose pods or nodes are away gets its ports back before those that wait for them.
    let isIncumbent = { Self.hasCondition($0) && !Self.awaitsPorts($0) }
    let owned = byAge.filter(isIncumbent) + byAge.filter { !isIncumbent($0) }
    var ledger = PortLedger(self, served: owned.filter(isServed))
    return owned.compactMap { service in
      var status = service.status
      if isServed(service) {
        publish(service, in: &status, ledger: &ledger)
      } else if Self.hasCondition(service) {
        if Self.ownsStatus(of: service) { status.loadBalancer.ingress = [] }
        status.conditions.removeAll {
          $0.type == Self.conditionType || $0.type == PortClaims.conditionType
        }
      }
      return status == service.status ? nil : (service, status)
    }
  }

  /// Returns the finalizers that a Service keeps, if it must lose one.
  ///
  /// This controller adds none, but stands in for the one that did, in the cluster that a Service
  /// was moved from.
  func remainingFinalizers(of service: CoreV1.Service) -> [String]? {
    let (metadata, isBalanced) = (service.metadata, service.spec.type == "LoadBalancer")
    guard isEnabled, metadata.isBeingDeleted || !isBalanced else { return nil }
    // k3s publishes node addresses too. Any other address is that of a load balancer elsewhere.
    let isOnNodes =
      Self.ownsStatus(of: service)
      || service.status.loadBalancer.ingress.allSatisfy { ingress in
        nodes.contains { $0.allAddresses().contains(ingress.ip) }
      }
    // A change of type clears the class, so only the condition shows who served the Service.
    let isOurs =
      isBalanced ? isServed(service) : metadata.isBeingDeleted || Self.hasCondition(service)
    let remaining = metadata.finalizers.filter {
      $0 != Self.k3sFinalizer && !($0 == Self.cleanupFinalizer && isOurs && isOnNodes)
    }
    return remaining.count < metadata.finalizers.count ? remaining : nil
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

  private func publish(
    _ service: CoreV1.Service, in status: inout CoreV1.ServiceStatus, ledger: inout PortLedger
  ) {
    let endpoints = endpoints[service.json.key] ?? []
    let assignment = AddressAssignment(
      service, candidates: candidates(for: service, endpoints: endpoints, ledger: ledger),
      backends: Set(endpoints.flatMap(\.addresses)), planner: self, ledger: &ledger)
    status.loadBalancer.ingress = assignment.ingress
    let (reason, message) = assignment.outcome(requirement: Self.requirement(of: service))
    var conditions = status.conditions.map(\.json)
    let condition: JSONValue = [
      "type": .string(Self.conditionType), "status": assignment.isReady ? "True" : "False",
      "reason": .string(reason), "message": .string(message),
    ]
    Conditions.set(condition, in: &conditions, now: now.rfc3339())
    if let claims = assignment.claims.condition {
      Conditions.set(claims, in: &conditions, now: now.rfc3339())
    } else {
      conditions.removeAll { MetaV1.Condition($0).type == PortClaims.conditionType }
    }
    status.conditions = conditions.map { MetaV1.Condition($0) }
  }

  /// Returns the addresses that may serve a Service, by family and then by node name.
  private func candidates(
    for service: CoreV1.Service, endpoints: [DiscoveryV1.Endpoint], ledger: PortLedger
  ) -> [Candidate] {
    let (spec, families) = (service.spec, service.families)
    let requested = ServiceEndpoints.canonical(spec.loadBalancerIP)
    let eligible = nodes.filter { node in
      !node.member.isExcluded && node.member.isInPool(of: service)
        && (requested.isEmpty || node.allAddresses(families).contains(requested))
    }
    // Terminating endpoints that still serve receive traffic if their node has no ready one.
    let serving = endpoints.filter { $0.conditions.serving ?? $0.conditions.ready ?? true }
    let (occupied, ports) = (
      Set(endpoints.map(\.nodeName)), LoadBalancerWorklist.wantedPorts(of: service)
    )
    let name = service.holderName
    return families.flatMap { family -> [Candidate] in
      let local = Set(
        serving.filter { IPAddress($0.addresses.first ?? "")?.family == family }.map(\.nodeName))
      return eligible.flatMap { node -> [Candidate] in
        let all = Self.candidates(of: node, family: family, requested: requested)
        let isLocal = spec.externalTrafficPolicy == "Local"
        if node.isReady, !isLocal || local.contains(node.name) { return all }
        // Nodes without an external address can be divided among Services by the placement of their
        // pods. There a Service keeps only what it has, until its pods serve elsewhere.
        let keepsNode =
          (serving.isEmpty || occupied.contains(node.name))
          && all.contains { own in ports.contains { ledger.holder(of: $0, at: own.host) == name } }
        guard keepsNode || node.externalAddresses[family]?.isEmpty == false else { return [] }
        return all.map { candidate in
          var candidate = candidate
          candidate.isStandby = true
          return candidate
        }
      }
    }
  }

  /// - Parameter requested: The `loadBalancerIP`, or empty. An internal address excludes all
  ///   external ones, and an external address the others of its family.
  private static func candidates(of node: LoadBalancerNode, family: IPFamily, requested: String)
    -> [Candidate]
  {
    guard let own = node.addresses[family] else { return [] }
    let first = Candidate(node: node, address: own, host: own)
    if node.addresses.values.contains(requested) { return [first] }
    let external = node.externalAddresses[family] ?? []
    return [first]
      + (external.contains(requested) ? [requested] : external).map {
        // Services that select different external addresses can have the same port.
        Candidate(node: node, address: $0, host: own, needsHost: $0 != requested)
      }
  }

  private static func requirement(of service: CoreV1.Service) -> String {
    var needs: [String] = []
    if let pool = service.metadata.label(LoadBalancerMember.poolLabel) {
      needs.append("the label \(LoadBalancerMember.poolLabel)=\(pool)")
    }
    if service.families == [.ipv6] { needs.append("an IPv6 address") }
    if !service.spec.loadBalancerIP.isEmpty { needs.append("the address in spec.loadBalancerIP") }
    if service.spec.externalTrafficPolicy == "Local" { needs.append("a ready pod of the Service") }
    return "Waiting for a ready node" + (needs.isEmpty ? "" : " with ")
      + needs.joined(separator: " and ")
  }
}

extension CoreV1.PodSpec {
  /// Whether a container port names a `hostPort`. Allocates nothing: every pod event asks.
  fileprivate var hasHostPort: Bool {
    func hasHostPort(_ containers: JSONValue?) -> Bool {
      containers?.arrayValue?.contains { container in
        container["ports"]?.arrayValue?.contains { $0["hostPort"] != nil } ?? false
      } ?? false
    }
    return hasHostPort(json["containers"]) || hasHostPort(json["initContainers"])
  }
}
