import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct PodRangeAllocatorTests {
  private func node(_ name: String, _ range: String = "", previous: String? = nil) -> CoreV1.Node {
    var node = CoreV1.Node(["metadata": ["name": .string(name), "uid": .string(name)]])
    node.spec.podCIDR = range
    node.metadata.annotations[NodeAnnotation.previousPodRange] = previous
    return node
  }

  @Test(arguments: [
    ("10.0.0.0/16", "", "", "10.0.0.0/24"),
    ("10.0.0.0/16", "10.0.0.0/24 10.0.2.0/24 10.9.0.0/24", "", "10.0.3.0/24"),
    ("10.0.0.0/16", "10.0.0.0/23 10.0.2.128/25", "", "10.0.3.0/24"),
    ("10.0.0.0/22", "10.0.0.0/24 10.0.3.0/24", "", "10.0.1.0/24"),
    ("10.0.0.0/16", "10.0.0.0/24", "10.0.7.0/24", "10.0.7.0/24"),
    ("10.0.0.0/16", "10.0.0.0/24", "10.0.0.0/24", "10.0.1.0/24"),
    ("10.0.0.0/16", "", "10.0.0.0/17", "10.0.0.0/24"),
    ("10.0.0.0/24", "", "", "10.0.0.0/26"), ("10.0.0.0/16", "0.0.0.0/0", "", "none"),
    ("255.255.252.0/22", "255.255.255.0/24", "", "255.255.252.0/24"),
    ("fd00::/56", "10.0.0.0/24", "", "fd00::/64"),
    ("fd00::/16", "fd00:0:0:ffff::/64", "", "fd00:0:1::/64"),
    ("fd00::/56", "fd00::/64 fd00:0:0:ff::/64", "", "fd00:0:0:1::/64"),
    ("fd00::/56", "fd00:0:0:2::/80", "", "fd00:0:0:3::/64"),
    ("fd00::/56", "", "10.0.7.0/24,fd00:0:0:7::/64", "fd00:0:0:7::/64"),
    ("10.0.0.0/16", "", "fd00:0:0:7::/64,10.0.7.0/24", "10.0.7.0/24"),
    ("fd00::/64", "fd00::/66", "", "fd00::4000:0:0:0/66"), ("fd00::/56", "::/0", "", "none"),
  ])
  func allocatesAFreeRange(cluster: String, used: String, previous: String, expected: String) throws
  {
    var allocator = PodRangeAllocator(clusterRange: try #require(IPRange(cluster)))
    let new = node("new", previous: previous)
    let others = used.split(separator: " ").map { node(String($0), String($0)) }
    for node in others + [new] { allocator.update(uid: node.metadata.uid, to: node) }
    #expect(allocator.allocate(for: new)?.description ?? "none" == expected)
  }

  @Test func aRangeStaysReservedUntilItsNodeIsGone() throws {
    var allocator = PodRangeAllocator(clusterRange: try #require(IPRange("10.0.0.0/22")))
    let nodes = ["a", "b", "c", "d", "e"].map { node($0) }
    for node in nodes { allocator.update(uid: node.metadata.uid, to: node) }
    let ranges = (nodes + nodes).map { allocator.allocate(for: $0) }
    #expect(ranges.prefix(5) == ranges.suffix(5))
    #expect(Set(ranges.compactMap { $0 }).count == 4 && ranges[4] == nil)
    allocator.update(uid: "b", to: node("b", try #require(ranges[1]).description))
    #expect(allocator.allocate(for: nodes[4]) == nil)
    allocator.update(uid: "a", to: nil)
    #expect(!allocator.isWaiting(uid: "a") && !allocator.isWaiting(uid: "b"))
    #expect(allocator.allocate(for: nodes[4]) == ranges[0])
    allocator.update(uid: "b", to: nil)
    #expect(allocator.allocate(for: node("f")) == ranges[1])
  }

  @Test func fiveThousandNodesGetDistinctRanges() throws {
    var allocator = PodRangeAllocator(clusterRange: try #require(IPRange("10.0.0.0/11")))
    let ranges = (0..<5_000).compactMap { number -> IPRange? in
      allocator.update(uid: "\(number)", to: node("\(number)"))
      let range = allocator.allocate(for: node("\(number)"))
      allocator.update(uid: "\(number)", to: node("\(number)", range?.description ?? ""))
      return range
    }
    #expect(Set(ranges).count == 5_000)
  }
}

@Suite struct LoadBalancerPlannerTests {
  private static func service(_ name: String, port: Int64, _ extra: JSONObject = [:])
    -> CoreV1.Service
  {
    var spec: JSONValue = [
      "type": "LoadBalancer", "ports": [["port": .int(port), "protocol": "TCP"]],
    ]
    for (key, value) in extra { spec[key] = value }
    return CoreV1.Service(["metadata": ["namespace": "n", "name": .string(name)], "spec": spec])
  }

  /// Nodes 1 and 2 are ready, and node 2 has a process on port 8080 and a pod on port 9090.
  private func planner(_ services: [CoreV1.Service]) -> LoadBalancerPlanner {
    let nodes = [(1, "True", ""), (2, "True", "TCP/8080,UDP/80"), (3, "Unknown", "")].map {
      number, ready, ports -> JSONValue in
      var node: JSONValue = ["metadata": ["name": .string("\(number)")]]
      node.meta.annotations[NodeAnnotation.listeningPorts] = ports
      node["status"] = [
        "addresses": [
          ["type": "InternalIP", "address": .string("192.0.2.\(number)")],
          ["type": "InternalIP", "address": .string("2001:db8::\(number + 5)")],
        ],
        "conditions": [["type": "Ready", "status": .string(ready)]],
      ]
      return node
    }
    let endpoint: JSONValue = ["nodeName": "2", "addresses": ["10.0.0.1"]]
    let ports: JSONValue = [["hostPort": 9090], ["hostPort": 9091, "hostIP": "::"]]
    let pod: JSONValue = ["spec": ["nodeName": "2", "containers": [["ports": ports]]]]
    return LoadBalancerPlanner(
      services: services, nodes: nodes.compactMap(LoadBalancerNode.init),
      endpoints: [ObjectKey(namespace: "n", name: "a"): [DiscoveryV1.Endpoint(endpoint)]],
      hostPortPods: [CoreV1.Pod(pod)], now: .now)
  }

  /// Applies the changes, and returns the nodes and the condition's reason for each Service.
  private func settle(_ planner: inout LoadBalancerPlanner) -> [String] {
    for (service, status) in planner.changes() {
      for index in planner.services.indices where planner.services[index] == service {
        planner.services[index].status = status
      }
    }
    #expect(planner.changes().isEmpty)
    return planner.services.map { service in
      service.status.loadBalancer.ingress.map { $0.ip.suffix(1) }.joined()
        + service.status.conditions.map { " \($0.reason)" }.joined()
    }
  }

  @Test func aSecondNodeWithTheSameAddressDoesNotHideAListener() throws {
    var planner = planner([Self.service("a", port: 8_080)])
    var copy = try #require(planner.nodes.last)
    (copy.name, copy.listeningPorts) = ("copy", [])
    planner.nodes.append(copy)
    #expect(settle(&planner) == ["1 NodesAssigned"])
  }

  @Test func aReservedPortIsOmittedUnlessTheProxyWouldForwardIt() {
    let ports: JSONValue = [["port": 22], ["port": 53, "protocol": "UDP"], ["port": 80]]
    var planner = planner([Self.service("a", port: 0, ["ports": ports])])
    #expect(settle(&planner) == ["12 NodesAssigned"])
    let status = planner.services[0].status
    #expect(status.loadBalancer.ingress.map { $0.ports.map(\.port) } == [[53, 80], [53, 80]])
    #expect(status.conditions[0].message.contains("TCP/22"))
    planner.canOmitPorts = false
    #expect(settle(&planner) == [" PortConflict"])
  }

  @Test(arguments: [(nil, true), ("TCP/53,UDP/53", true), ("TCP/80", false)] as [(String?, Bool)])
  func port53IsReservedUntilTheKubeletSharesIt(listening: String?, isReserved: Bool) {
    var node: JSONValue = [
      "status": [
        "addresses": [["type": "InternalIP", "address": "192.0.2.1"]],
        "conditions": [["type": "Ready", "status": "True"]],
      ]
    ]
    node.meta.annotations[NodeAnnotation.listeningPorts] = listening
    #expect(LoadBalancerNode(node)?.reservedPorts.contains(TransportPort("UDP/53")) == isReserved)
  }

  @Test func publishesTheNodesThatCanServe() {
    let local: JSONObject = ["externalTrafficPolicy": "Local"]
    let nodePort: JSONObject = ["type": "NodePort", "ports": [["port": 1, "nodePort": 30_000]]]
    let cases: [(CoreV1.Service, String)] = [
      (Self.service("a", port: 81, local), "2 NodesAssigned"),
      (Self.service("b", port: 81), "1 NodesAssigned"),
      (Self.service("c", port: 81), " PortConflict"),
      (Self.service("d", port: 80), "12 NodesAssigned"),
      (Self.service("e", port: 22), " PortConflict"),
      (Self.service("f", port: 6_443), " PortConflict"),
      (Self.service("g", port: 8_080), "1 NodesAssigned"),
      (Self.service("h", port: 9_090), "1 NodesAssigned"),
      (Self.service("i", port: 82, local), " NoEligibleNode"),
      (Self.service("j", port: 83, ["loadBalancerIP": "192.0.2.2"]), "2 NodesAssigned"),
      (Self.service("k", port: 84, ["loadBalancerClass": "example.com/other"]), ""),
      (Self.service("l", port: 30_000), " PortConflict"),
      (Self.service("m", port: 1, nodePort), ""),
    ]
    var planner = planner(cases.map(\.0))
    #expect(settle(&planner) == cases.map(\.1))
  }

  /// The IPv6 addresses of the nodes end in 6 and 7.
  @Test func eachFamilyHasItsOwnPorts() {
    func service(_ name: String, _ port: Int64, _ families: JSONValue, _ extra: JSONObject = [:])
      -> CoreV1.Service
    {
      var service = Self.service(name, port: port, extra)
      service.json.set(families, at: "spec", "ipFamilies")
      return service
    }
    let both: JSONValue = ["IPv4", "IPv6"]
    let nodePort: JSONObject = ["type": "NodePort", "ports": [["port": 1, "nodePort": 30_000]]]
    let wireGuard: JSONObject = ["ports": [["port": 51_820, "protocol": "UDP"]]]
    let cases: [(CoreV1.Service, String)] = [
      (service("a", 79, both, ["externalTrafficPolicy": "Local"]), "2 NodesAssigned"),
      (service("b", 80, ["IPv6", "IPv4"]), "6712 NodesAssigned"),
      (service("c", 81, ["IPv4"]), "12 NodesAssigned"),
      (service("d", 81, ["IPv6"]), "67 NodesAssigned"),
      (service("e", 81, both), " PortConflict"),
      (service("f", 9_090, both), "16 NodesAssigned"),
      (service("g", 9_091, both), "126 NodesAssigned"),
      (service("h", 82, both, ["loadBalancerIP": "2001:DB8:0::7"]), "27 NodesAssigned"),
      (service("i", 83, ["IPv4"], ["loadBalancerIP": "2001:db8::7"]), " NoEligibleNode"),
      (service("j", 30_000, both), "12 NodesAssigned"),
      (service("k", 1, ["IPv6"], nodePort), ""),
      (service("l", 22, ["IPv6"]), " PortConflict"),
      (service("m", 1, both, wireGuard), " PortConflict"),
    ]
    var planner = planner(cases.map(\.0))
    planner.reservedPorts = [LoadBalancerNode.wireGuardPort]
    #expect(settle(&planner) == cases.map(\.1))
  }

  @Test func aServiceKeepsItsPortUntilItIsTurnedOff() {
    var planner = planner([Self.service("b", port: 80)])
    #expect(settle(&planner) == ["12 NodesAssigned"])
    planner.services.append(Self.service("a", port: 80))
    planner.nodes[0].listeningPorts = [TransportPort("TCP/80")]
    #expect(settle(&planner) == ["12 NodesAssigned", " PortConflict"])
    planner.isEnabled = false
    #expect(settle(&planner) == ["", ""])
  }

  @Test func releasesTheFinalizersOfTheServicesThatItServes() {
    let (cleanup, k3s) = (LoadBalancerPlanner.cleanupFinalizer, LoadBalancerPlanner.k3sFinalizer)
    func service(_ spec: JSONObject = [:], isDeleted: Bool = true, address: String? = nil)
      -> CoreV1.Service
    {
      var service = Self.service("a", port: 80, spec)
      service.metadata.finalizers = [cleanup, "other", k3s]
      if isDeleted { service.metadata.deletionTimestamp = .now }
      if let address { service.status.loadBalancer.ingress = [.init(["ip": .string(address)])] }
      return service
    }
    var retyped = service(["type": "ClusterIP"], isDeleted: false)
    let neverServed = retyped
    retyped.status.conditions = [.init(["type": .string(LoadBalancerPlanner.conditionType)])]
    let cases: [(CoreV1.Service, [String]?)] = [
      (service(), ["other"]), (service(isDeleted: false), nil), (retyped, ["other"]),
      (neverServed, [cleanup, "other"]), (service(["type": "ClusterIP"]), ["other"]),
      (service(address: "192.0.2.1"), ["other"]),
      (service(address: "203.0.113.1"), [cleanup, "other"]),
      (service(["loadBalancerClass": "example.com/other"]), [cleanup, "other"]),
    ]
    var planner = planner([])
    #expect(cases.map { planner.remainingFinalizers(of: $0.0) } == cases.map(\.1))
    planner.isEnabled = false
    #expect(planner.remainingFinalizers(of: service()) == nil)
  }

  @Test func aPassPlansOnlyTheServicesThatAChangeCanAffect() {
    var holder = Self.service("holder", port: 80)
    holder.status.loadBalancer.ingress = [.init(["ip": "192.0.2.1"])]
    let nodePort: JSONObject = ["type": "NodePort", "ports": [["port": 1, "nodePort": 30_000]]]
    let (new, waiter) = (Self.service("new", port: 80), Self.service("waiter", port: 80))
    let (apart, blocker) = (Self.service("apart", port: 81), Self.service("np", port: 1, nodePort))
    let all = [holder, new, waiter, apart, blocker, Self.service("blocked", port: 30_000)]
    func selection(old: CoreV1.Service?, new: CoreV1.Service?) -> [String] {
      var work = LoadBalancerWorklist()
      if let changed = new ?? old { work.add(changed.json.key, old: old, new: new) }
      let present = all.filter { new != nil || $0 != old }
      return work.select(
        service: { key in present.first { $0.json.key == key }?.json },
        wanting: { port in
          present.filter { LoadBalancerWorklist.wantedPorts(of: $0).contains(port) }.map(\.json)
        },
        holding: { port in
          present.filter { LoadBalancerWorklist.heldPorts(of: $0).contains(port) }.map(\.json)
        }
      ).map(\.metadata.name).sorted()
    }
    #expect(selection(old: nil, new: apart) == ["apart"])
    #expect(selection(old: nil, new: new) == ["holder", "new"])
    #expect(selection(old: holder, new: nil) == ["new", "waiter"])
    #expect(selection(old: waiter, new: nil) == [])
    #expect(selection(old: nil, new: blocker) == ["blocked", "np"])
    #expect(selection(old: blocker, new: nil) == ["blocked"])
  }

  @Test func addressesOfAnotherWriterStay() {
    var planner = planner([Self.service("a", port: 80)])
    _ = settle(&planner)
    planner.services[0].status.loadBalancer.ingress = [.init(["ip": "203.0.113.1"])]
    #expect(planner.changes().isEmpty)
    planner.isEnabled = false
    #expect(settle(&planner) == ["1"])
  }
}
