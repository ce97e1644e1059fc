import JSONDocument
import KubernetesCore
import PortClaims
import TestSupport
import Testing

@testable import ControllerManager

/// A `Local` Service on ports 80 and 443 of hosts that come and go, and have listeners of their own.
@Suite struct PortClaimTests {
  private struct Cluster {
    var nodes: [CoreV1.Node] = []
    var services: [CoreV1.Service] = []
    /// The nodes with a pod, by Service.
    var pods: [String: [Int]] = [:]
    var hostPortPods: [CoreV1.Pod] = []

    /// Host N has the address 10.0.0.N.
    init(hosts: Int = 2, external: (Int) -> [String] = { _ in ["192.0.2.9"] }) {
      for number in 1...hosts { addHost(external(number)) }
    }

    mutating func addHost(_ external: [String], listening: String = "") {
      var node = CoreV1.Node(["status": ["conditions": [["type": "Ready", "status": "True"]]]])
      let number = nodes.count + 1
      node.metadata.name = "\(number)"
      node.metadata.annotations[NodeAnnotation.listeningPorts] = listening
      node.metadata.annotations[SystemPorts.annotation] = "TCP/10250"
      let own = "10.0.\(number / 256).\(number % 256)"
      node.status.addresses = ([("InternalIP", own)] + external.map { ("ExternalIP", $0) })
        .map { CoreV1.NodeAddress(["type": .string($0), "address": .string($1)]) }
      nodes.append(node)
    }

    mutating func add(_ name: String, on hosts: [Int], ports: [Int64] = [80, 443]) {
      var service = CoreV1.Service()
      (service.metadata.name, service.spec.type) = (name, "LoadBalancer")
      service.spec.externalTrafficPolicy = "Local"
      service.spec.ports = ports.map { .init(["port": .int($0), "protocol": "TCP"]) }
      services.append(service)
      pods[name] = hosts
    }

    mutating func listen(on host: Int, _ ports: String) {
      nodes[host - 1].metadata.annotations[NodeAnnotation.listeningPorts] = ports
    }

    mutating func setReady(_ host: Int, _ isReady: Bool) {
      nodes[host - 1].status.conditions = [
        .init(["type": "Ready", "status": isReady ? "True" : "Unknown"])
      ]
    }

    /// Plans, and returns the addresses, the verdict and the claims of one Service.
    @discardableResult mutating func settle(_ index: Int = 0) -> String {
      var planner = LoadBalancerPlanner(
        services: services, nodes: nodes.compactMap { LoadBalancerNode($0.json) },
        hostPortPods: hostPortPods, now: .now)
      for service in services {
        planner.endpoints[service.json.key] = pods[service.metadata.name]?.map {
          .init(["nodeName": .string("\($0)"), "addresses": ["10.244.0.2"]])
        }
      }
      // One Service's release of a port reaches the others in the next pass.
      for _ in 0...services.count {
        for (service, status) in planner.changes() {
          guard let index = planner.services.firstIndex(of: service) else { continue }
          planner.services[index].status = status
        }
      }
      #expect(planner.changes().isEmpty)
      services = planner.services
      let status = services[index].status
      let verdict = status.conditions.prefix(1).map { "\($0.status) \($0.reason)" }
      return
        ([status.loadBalancer.ingress.map(\.ip).joined(separator: " ")] + verdict
        + status.conditions.dropFirst().map(\.message)).joined(separator: " | ")
    }
  }

  private static let everywhere: String =
    "192.0.2.9 10.0.0.1 10.0.0.2 | True NodesAssigned | "
    + "TCP/443,TCP/80 of 192.0.2.9 on 10.0.0.1,10.0.0.2"
  private static let withoutPort80OnHost2: String =
    "192.0.2.9 10.0.0.1 | True ExternalPortConflict | "
    + "TCP/443 of 192.0.2.9 on 10.0.0.2; TCP/443,TCP/80 of 192.0.2.9 on 10.0.0.1"

  @Test(arguments: ["a process", "the hostPort of a pod"])
  func aHostKeepsOnlyItsPortOfAFloatingAddress(user: String) {
    var cluster = Cluster()
    if user == "a process" {
      cluster.listen(on: 2, "TCP/80")
    } else {
      let spec: JSONValue = ["nodeName": "2", "containers": [["ports": [["hostPort": 80]]]]]
      cluster.hostPortPods = [CoreV1.Pod(["spec": spec])]
    }
    cluster.add("site", on: [1, 2])
    #expect(cluster.settle() == Self.withoutPort80OnHost2)
    #expect(
      cluster.services[0].status.conditions[0].message
        == "Port TCP/80 of 192.0.2.9 is used by \(user) on 2")
    cluster.setReady(1, false)
    #expect(cluster.settle().hasPrefix("192.0.2.9 | False ExternalPortConflict"))
    cluster.setReady(1, true)
    (cluster.hostPortPods, cluster.pods["site"]) = ([], [1, 2])
    cluster.listen(on: 2, "")
    #expect(cluster.settle() == Self.everywhere)
  }

  @Test func everyConflictIsNamedAndLoopbackHasNone() {
    var cluster = Cluster(hosts: 3)
    cluster.listen(on: 1, "TCP/80")
    cluster.listen(on: 2, "TCP/443")
    let ports: JSONValue = [["hostPort": 80, "hostIP": "127.0.0.1"]]
    cluster.hostPortPods = [
      CoreV1.Pod(["spec": ["nodeName": "3", "containers": [["ports": ports]]]])
    ]
    cluster.add("site", on: [1, 2, 3])
    #expect(cluster.settle().hasPrefix("192.0.2.9 10.0.0.3 | True ExternalPortConflict"))
    #expect(
      cluster.services[0].status.conditions[0].message
        == "Port TCP/80 of 192.0.2.9 is used by a process on 1. "
        + "Port TCP/443 of 192.0.2.9 is used by a process on 2")
  }

  @Test func aHostThatJoinsKeepsItsListener() {
    var cluster = Cluster(hosts: 1)
    cluster.add("site", on: [1, 2])
    #expect(cluster.settle() == "192.0.2.9 10.0.0.1 | True NodesAssigned")
    cluster.addHost(["192.0.2.9"], listening: "TCP/80")
    #expect(cluster.settle() == Self.withoutPort80OnHost2)
    cluster.nodes.removeFirst()
    #expect(cluster.settle().hasPrefix(" | False PortConflict"))
  }

  @Test(arguments: [[], ["192.0.2.9"]], [1, 2])
  func aLaterListenerGetsNoPortWhileThePodsOrHostsAreAway(external: [String], hosts: Int) {
    var cluster = Cluster(hosts: hosts) { _ in external }
    cluster.add("site", on: [1, 2])
    let before = cluster.settle()
    cluster.pods["site"] = []
    #expect(cluster.settle().hasPrefix(" | False NoEligibleNode | TCP/443,TCP/80 of "))
    for host in 1...hosts { cluster.listen(on: host, "TCP/80") }
    cluster.settle()
    for isReady in external.isEmpty ? [] : [false, true] {
      cluster.setReady(1, isReady)
      cluster.settle()
    }
    cluster.pods["site"] = [1, 2]
    #expect(cluster.settle() == before)
  }

  /// The name `a` sorts first, so that Service counts as the older one.
  @Test(arguments: [[], ["192.0.2.9"]])
  func aServiceThatServesElsewhereGetsNoPortEither(external: [String]) {
    var cluster = Cluster(hosts: 3) { $0 == 3 ? [] : external }
    cluster.add("site", on: [1, 2])
    let before = cluster.settle()
    cluster.add("a", on: [1, 2, 3])
    cluster.pods["site"] = [1, 2]
    #expect(cluster.settle(1).hasPrefix("10.0.0.3 |"))
    cluster.pods["site"] = []
    #expect(cluster.settle(1).hasPrefix("10.0.0.3 |"))
    #expect(!LoadBalancerWorklist.heldPorts(of: cluster.services[0]).isEmpty)
    cluster.pods["site"] = [1, 2]
    #expect(cluster.settle() == before)
  }

  @Test func aServiceReleasesAPlainNodeOnceItsPodsServeElsewhere() {
    var cluster = Cluster { _ in [] }
    cluster.add("site", on: [1])
    cluster.settle()
    cluster.add("other", on: [1])
    cluster.pods["site"] = [2]
    #expect(cluster.settle(1) == "10.0.0.1 | True NodesAssigned")
  }

  @Test func noServiceGetsAConfiguredPortWhileItsProcessIsDown() {
    var cluster = Cluster()
    cluster.nodes[1].metadata.annotations[SystemPorts.annotation] = "TCP/10250,TCP/7443"
    cluster.add("site", on: [1, 2], ports: [7_443])
    #expect(
      cluster.settle()
        == "192.0.2.9 10.0.0.1 | True ExternalPortConflict | TCP/7443 of 192.0.2.9 on 10.0.0.1")
  }

  /// The status and the Nodes of 0.6.0 have neither claims nor system ports.
  @Test func aSiteOfTheLastReleaseKeepsItsPortsThroughTheUpgrade() {
    var cluster = Cluster()
    let upgraded = cluster.nodes
    for index in 0...1 { cluster.nodes[index].metadata.annotations[SystemPorts.annotation] = nil }
    cluster.add("site", on: [1, 2])
    cluster.add("late", on: [1, 2], ports: [81])
    cluster.listen(on: 2, "TCP/81")
    #expect(cluster.settle() == "192.0.2.9 10.0.0.1 10.0.0.2 | True NodesAssigned")
    // Host 2 would forward a published port, whatever the claims say.
    #expect(cluster.settle(1) == "10.0.0.1 | False ExternalPortConflict")
    cluster.nodes = upgraded
    cluster.listen(on: 2, "TCP/80")
    #expect(cluster.settle() == Self.everywhere)
  }

  @Test func claimsStayWithinTheLimitOfAMessage() throws {
    var cluster = Cluster(hosts: 3_000) {
      $0 <= 3 ? ["192.0.2.9"] : ["198.18.\($0 / 256).\($0 % 256)"]
    }
    cluster.add("site", on: [1])
    cluster.settle()
    let condition = try #require(cluster.services[0].status.conditions.last)
    #expect(condition.reason == "ListedInPart" && condition.message.utf8.count <= 32_768)
    #expect(PortClaims(of: cluster.services[0]).hostCount(of: "192.0.2.9") == 3)
  }

  /// No Service gets a port on which a host listened first, and none shares one with another.
  @Test(arguments: 0..<20) func noHistoryGivesAwayAPortInUse(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var cluster = Cluster(hosts: 3)
    cluster.add("site", on: [1, 2, 3])
    cluster.add("rival", on: [1, 2, 3], ports: [80])
    var firstListeners: Set<Int> = []
    func holders(on host: Int) -> Int {
      cluster.services.count { service in
        let place = PortClaims.Place("192.0.2.9", on: "10.0.0.\(host)")
        return PortClaims(of: service).ports[place]?.contains("TCP/80") == true
      }
    }
    for _ in 0..<40 {
      let (host, flag) = (Int.random(in: 1...3, using: &random), Bool.random(using: &random))
      switch Int.random(in: 0..<3, using: &random) {
      case 0:
        cluster.listen(on: host, flag ? "TCP/80" : "")
        if !flag { firstListeners.remove(host) }
        if flag, holders(on: host) == 0, cluster.services[0].status.conditions.isEmpty == false {
          firstListeners.insert(host)
        }
      case 1: cluster.setReady(host, flag)
      default:
        cluster.pods[flag ? "site" : "rival"] = (1...3).filter { _ in .random(using: &random) }
      }
      if cluster.services[0].status.conditions.isEmpty {
        cluster.listen(on: 2, "TCP/80")
        firstListeners.insert(2)
      }
      let before = (1...3).map(holders)
      cluster.settle()
      for host in 1...3 {
        #expect(holders(on: host) <= (firstListeners.contains(host) ? 0 : 1))
        #expect(holders(on: host) >= before[host - 1])
      }
    }
  }
}
