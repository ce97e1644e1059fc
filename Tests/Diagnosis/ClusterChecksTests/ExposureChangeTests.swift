import JSONDocument
import KubernetesCore
import Testing

@testable import ClusterChecks

struct ExposureChangeTests {
  /// A move that changes nothing: a load balancer on the nodes `inside` and `edge`.
  private struct Move {
    var plan: PlannedMove = PlannedMove()
    var source: [CoreV1.Node] = [node("inside", "10.0.0.1"), node("edge", "10.0.0.2")]
    var planned: [CoreV1.Node] = []
    var pending: [CoreV1.Service] = []
    var pods: [JSONValue] = []
    var old: CoreV1.Service = CoreV1.Service([
      "metadata": ["namespace": "a", "name": "web"],
      "spec": [
        "type": "LoadBalancer", "ports": [["port": 80, "protocol": "TCP", "nodePort": 30_080]],
      ],
    ])
    var new: CoreV1.Service = CoreV1.Service()
    var before: [String] = ["192.0.2.2"]
    var after: [String] = ["192.0.2.2", "10.0.0.1", "10.0.0.2"]

    init() {
      plan.usesServiceLB = true
      source[1].status.addresses.append(.init(["type": "ExternalIP", "address": "192.0.2.2"]))
      (planned, new) = (source, old)
      new.status.conditions = [.init(["type": "taffrail.dev/LoadBalancerReady"])]
    }

    static func node(_ name: JSONValue, _ address: JSONValue) -> CoreV1.Node {
      var node = CoreV1.Node(["metadata": ["name": name]])
      node.status.addresses = [.init(["type": "InternalIP", "address": address])]
      node.status.conditions = [.init(["type": "Ready", "status": "True"])]
      return node
    }

    mutating func limitSourceToPool() {
      for index in 0...1 { source[index].metadata.labels[ServiceLB.enableLabel] = "true" }
      source[0].metadata.labels[ServiceLB.poolLabel] = "inside"
      old.metadata.labels[ServiceLB.poolLabel] = "inside"
      before = ["10.0.0.1"]
    }

    mutating func findings() -> [Finding] {
      old.status.loadBalancer.ingress = before.map { .init(["ip": .string($0)]) }
      new.status.loadBalancer.ingress = after.map {
        .init(["ip": .string($0), "ports": [["port": 80, "protocol": "TCP"]]])
      }
      let model = ExposureModel(
        plan, nodes: zip(source, planned).map { ($0.json, $1.json) }, sourcePods: pods)
      return ExposureChange(
        from: old, to: new, endpointNodes: ["edge"], pending: pending, model: model
      ).findings
    }
  }

  private func check(
    _ expected: String..., at location: SourceLocation = #_sourceLocation,
    change: (inout Move) -> Void
  ) {
    var move = Move()
    change(&move)
    let found = move.findings().map { "\($0.severity) \($0.message.prefix { $0 != ";" })" }
    #expect(found.map { $0.replacing("the move ", with: "") } == expected, sourceLocation: location)
  }

  private let edge: String = "10.0.0.2 of node edge, 192.0.2.2 of node edge"
  private let taint: CoreV1.Taint = CoreV1.Taint(["key": "gpu", "effect": "NoSchedule"])

  @Test func equalExposureHasNoFinding() {
    check { _ in }
    check { $0.old.metadata.labels[ServiceLB.poolLabel] = "without-enablelb" }
    check {
      ($0.old.spec.externalTrafficPolicy, $0.new.spec.externalTrafficPolicy) = ("Local", "Local")
      $0.after = ["192.0.2.2", "10.0.0.2"]
    }
    check {
      $0.source[0].spec.taints = [taint]
      $0.old.metadata.annotations["svccontroller.k3s.cattle.io/tolerations"] = "- operator: Exists"
    }
    check {
      ($0.old.spec.externalIPs, $0.new.spec.externalIPs) = (["192.0.2.2"], ["192.0.2.2"])
      $0.after.removeFirst()
    }
  }

  @Test func reportsLostExposure() {
    check("harm closes port 80 on 192.0.2.2 of node edge") { $0.after.removeFirst() }
    check("unknown closes port 80 on 10.0.0.1 of node inside") { $0.after.remove(at: 1) }
    check("harm closes port 80 on 203.0.113.1") { $0.before = ["203.0.113.1"] }
    check("unknown closes port 80 on any other address of node inside") {
      $0.plan.multihomedNodes = ["inside"]
    }
    check("harm admits fewer clients to port 80 on 10.0.0.1 of node inside, \(edge)") {
      $0.new.spec.loadBalancerSourceRanges = ["10.0.0.0/8"]
    }
    check("warning closes node port 30080 on \(edge)") {
      $0.limitSourceToPool()
      $0.new.metadata.labels["taffrail.dev/load-balancer-pool"] = "inside"
      $0.planned[0].metadata.labels["taffrail.dev/load-balancer-pool"] = "inside"
      $0.after = ["10.0.0.1"]
    }
  }

  @Test func takesEveryNodeForReady() {
    let down = CoreV1.Taint(["key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"])
    check { ($0.source[1].status.conditions, $0.source[1].spec.taints) = ([], [down]) }
    check {
      ($0.source[0].status.conditions, $0.source[1].status.conditions, $0.before) = ([], [], [])
    }
    check("harm opens port 80 on \(edge)") {
      ($0.source[1].status.conditions, $0.source[1].spec.taints) = ([], [down, taint])
    }
  }

  @Test func reportsOnlyAddressesThatTheOptionsLeaveOpen() {
    check("unknown closes port 80 on 203.0.113.1") {
      $0.plan.unassignedAddresses = ["203.0.113.1", "2001:db8::1"]
    }
    check {
      $0.plan.nodePortRanges["inside"] = IPRange("10.0.0.0/8").map { [$0] }
      $0.plan.describedNodes = ["inside"]
    }
  }

  @Test func adviceNamesTheCause() {
    func advice(_ change: (inout Move) -> Void) -> String {
      var move = Move()
      change(&move)
      return move.findings().map(\.message).joined()
    }
    let foreign = advice { $0.before = ["203.0.113.1"] }
    #expect(foreign.contains("--set loadBalancer=false"))
    let pinned = advice { ($0.new.spec.loadBalancerIP, $0.after) = ("203.0.113.1", []) }
    #expect(pinned.contains("add 203.0.113.1 to node-external-ip"))
    let excluded = advice {
      $0.planned[0].metadata.labels["node.kubernetes.io/exclude-from-external-load-balancers"] = ""
    }
    #expect(excluded.contains("remove the node's label") && !excluded.contains("node-external-ip"))
    #expect(excluded.hasSuffix("--accept portRemoved:services/a/web"))
    let taken = advice {
      var rival = $0.new
      rival.metadata.name = "admin"
      rival.status.loadBalancer.ingress = [.init(["ip": "192.0.2.2"])]
      ($0.pending, $0.after) = ([rival], [])
    }
    #expect(taken.contains("Service a/admin is pending now"))
  }

  @Test func reportsNewExposure() {
    check("harm opens port 80 on \(edge)") { $0.limitSourceToPool() }
    check("unknown opens port 80 on 10.0.0.1 of node inside") { $0.source[0].spec.taints = [taint] }
    check("harm opens port 80 on 10.0.0.1 of node inside, \(edge)") { $0.before = [] }
    check("harm opens port 80 on \(edge)") {
      var pod: JSONValue = ["metadata": ["namespace": "a"], "spec": ["nodeName": "inside"]]
      pod.meta.labels[ServiceLB.serviceLabel] = "web"
      ($0.pods, $0.before) = ([pod], ["10.0.0.1"])
    }
    check("harm admits more clients to port 80 on 10.0.0.1 of node inside, \(edge)") {
      $0.old.metadata.annotations["service.beta.kubernetes.io/load-balancer-source-ranges"] =
        "10.0.0.0/8"
    }
    check("harm opens node port 30080 on 192.0.2.2 of node edge, any other address of node edge") {
      $0.plan.nodePortRanges["edge"] = IPRange("10.0.0.0/8").map { [$0] }
    }
  }
}
