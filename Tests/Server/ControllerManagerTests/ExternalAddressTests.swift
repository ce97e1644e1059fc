import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct ExternalAddressTests {
  private static let poolLabel: String = "taffrail.dev/load-balancer-pool"

  private static func node(_ number: Int, _ external: [String], pool: String? = nil) -> CoreV1.Node
  {
    var node = CoreV1.Node(["status": ["conditions": [["type": "Ready", "status": "True"]]]])
    node.metadata.name = "\(number)"
    node.metadata.labels[poolLabel] = pool
    node.status.addresses =
      (["10.0.0.\(number)", "fd00::\(number)"].map { ("InternalIP", $0) }
      + external.map { ("ExternalIP", $0) })
      .map { CoreV1.NodeAddress(["type": .string($0), "address": .string($1)]) }
    return node
  }

  /// 192.0.2.9 floats between the first two.
  private static let nodes: [CoreV1.Node] = [
    node(1, ["192.0.2.1", "192.0.2.9", "2001:db8::1"], pool: "edge"),
    node(2, ["192.0.2.9"], pool: "edge"), node(3, [], pool: "inside"),
  ]

  /// Returns the addresses of each Service, with a star for `ipMode: Proxy`. Its pod is on node 2.
  private func published(
    _ specs: [JSONValue], pool: String? = nil, nodes: [CoreV1.Node] = nodes,
    usesServiceProxy: Bool = true
  ) -> [String] {
    var planner = LoadBalancerPlanner(
      services: [], nodes: nodes.compactMap { LoadBalancerNode($0.json) }, now: .now)
    planner.canOmitPorts = usesServiceProxy
    for (index, spec) in specs.enumerated() {
      var service = CoreV1.Service(["spec": spec])
      (service.metadata.name, service.spec.type) = ("\(index)", "LoadBalancer")
      service.metadata.labels[Self.poolLabel] = pool
      if service.spec.ports.isEmpty { service.spec.ports = [.init(["port": 80])] }
      planner.services.append(service)
      planner.endpoints[service.json.key] = [.init(["nodeName": "2", "addresses": ["10.1.0.1"]])]
    }
    for (index, change) in planner.changes().enumerated() {
      planner.services[index].status = change.status
    }
    #expect(planner.changes().isEmpty)
    return planner.services.map {
      $0.status.loadBalancer.ingress.map { $0.ip + ($0.ipMode == "Proxy" ? "*" : "") }
        .joined(separator: " ")
    }
  }

  @Test(
    arguments: [
      ([:], nil, "192.0.2.1* 192.0.2.9* 10.0.0.1 10.0.0.2 10.0.0.3"),
      ([:], "inside", "10.0.0.3"), ([:], "absent", ""), (["ports": [["port": 6_443]]], nil, ""),
      (["ports": [["port": 22]], "loadBalancerIP": "192.0.2.9"], nil, ""),
      (["externalTrafficPolicy": "Local"], nil, "192.0.2.9* 10.0.0.2"),
      (["loadBalancerIP": "192.0.2.9"], nil, "192.0.2.9* 10.0.0.1 10.0.0.2"),
      (["loadBalancerIP": "192.0.2.9"], "inside", ""),
      (["ipFamilies": ["IPv6"]], "edge", "2001:db8::1* fd00::1 fd00::2"),
      (["loadBalancerIP": "10.0.0.1", "ipFamilies": ["IPv4", "IPv6"]], nil, "10.0.0.1 fd00::1"),
    ] as [(JSONValue, String?, String)])
  func publishesEachAddressOnce(spec: JSONValue, pool: String?, expected: String) {
    #expect(published([spec], pool: pool) == [expected])
  }

  @Test func onlyASelectedAddressIsServedWithoutTheInternalOne() {
    let own: JSONValue = ["loadBalancerIP": "10.0.0.1"]
    #expect(published([own, ["loadBalancerIP": "192.0.2.1"]]) == ["10.0.0.1", "192.0.2.1*"])
    #expect(published([own, [:]]) == ["10.0.0.1", "192.0.2.9* 10.0.0.2 10.0.0.3"])
  }

  @Test func aProcessKeepsItsPortOnAFloatingAddress() {
    var nodes = Self.nodes
    nodes[1].metadata.annotations[NodeAnnotation.listeningPorts] = "TCP/80"
    #expect(published([[:]], nodes: nodes) == ["192.0.2.1* 10.0.0.1 10.0.0.3"])
  }

  @Test(
    arguments: [
      ([], "True NodesAssigned"), ([2], "True NodesAssigned"), ([1], "True ExternalPortConflict"),
      ([0, 1], "False ExternalPortConflict"), ([0, 1, 2], "False PortConflict"),
    ] as [([Int], String)])
  func isReadyOnlyWithAnExternalAddress(listeners: [Int], expected: String) {
    var nodes = Self.nodes
    for index in listeners {
      nodes[index].metadata.annotations[NodeAnnotation.listeningPorts] = "TCP/80"
    }
    let planner = LoadBalancerPlanner(
      services: [CoreV1.Service(["spec": ["type": "LoadBalancer", "ports": [["port": 80]]]])],
      nodes: nodes.compactMap { LoadBalancerNode($0.json) }, now: .now)
    let conditions = planner.changes().flatMap(\.status.conditions)
    #expect(conditions.map { "\($0.status) \($0.reason)" } == [expected])
  }

  /// The name `a` sorts before the site's, so that Service counts as the older one.
  @Test(arguments: ["a", "z"], ["Cluster", "Local"])
  func aSiteKeepsItsPortsWhileItsPodsAreAway(rival: String, policy: String) {
    var planner = LoadBalancerPlanner(
      services: [], nodes: Self.nodes.prefix(2).compactMap { LoadBalancerNode($0.json) }, now: .now)
    func add(_ name: String, _ policy: String) {
      var service = CoreV1.Service(["spec": ["type": "LoadBalancer", "ports": [["port": 80]]]])
      (service.metadata.name, service.spec.externalTrafficPolicy) = (name, policy)
      planner.services.append(service)
      planner.endpoints[service.json.key] = [.init(["nodeName": "1", "addresses": ["10.1.0.2"]])]
    }
    func addressCounts(withSiteOn nodes: [String]) -> [Int] {
      planner.endpoints[planner.services[0].json.key] = nodes.map {
        .init(["nodeName": .string($0), "addresses": ["10.1.0.1"]])
      }
      for (service, status) in planner.changes() {
        planner.services[service.metadata.name == rival ? 1 : 0].status = status
      }
      #expect(planner.changes().isEmpty)
      #expect(!LoadBalancerWorklist.heldPorts(of: planner.services[0]).isEmpty)
      return planner.services.map(\.status.loadBalancer.ingress.count)
    }
    add("site", "Local")
    #expect(addressCounts(withSiteOn: ["1", "2"]) == [4])
    add(rival, policy)
    #expect([["2"], [], ["1", "2"]].map(addressCounts) == [[2, 0], [0, 0], [4, 0]])
  }

  @Test func ignoresTheAddressesOfCloudProvidersAndOfOtherNodes() {
    var nodes = [
      Self.node(1, ["10.0.0.2", "127.0.0.1"]), Self.nodes[1], Self.node(3, ["192.0.2.3"]),
    ]
    nodes[1].metadata.annotations["alpha.kubernetes.io/provided-node-ip"] = "10.0.0.2"
    nodes[2].spec.providerID = "cloud://3"
    #expect(published([[:]], nodes: nodes) == ["10.0.0.1 10.0.0.2 10.0.0.3"])
  }

  @Test func kubeProxyGetsVirtualAddresses() {
    #expect(
      published([[:]], nodes: [Self.nodes[1]], usesServiceProxy: false) == ["192.0.2.9 10.0.0.2"])
  }
}
