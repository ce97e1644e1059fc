import JSONDocument
import KubernetesCore
import PeerViews
import PodNetwork
import Testing

@testable import ServiceProxy

/// One node with the pods x/a and x/b; y/a and z/a run elsewhere. All have the ports `http`, TCP 80
/// (81 in y), and `dns`, UDP 53.
struct NetworkPolicyTests {
  static let namespaces: [String: JSONObject] = [
    "x": ["name": "x"], "y": ["name": "y", "team": "blue"], "z": ["name": "z"],
  ]

  static func pod(_ name: String, _ address: String, node: String, labels: String = "") throws
    -> JSONValue
  {
    let (namespace, pod) = (name.prefix(1), name.suffix(1))
    return try JSONValue(
      parsing: """
        {"metadata":{"uid":"\(name)","namespace":"\(namespace)","name":"\(pod)",
          "resourceVersion":"5","labels":{"pod":"\(pod)"\(labels)}},
         "spec":{"nodeName":"\(node)","containers":[{"ports":[
           {"name":"http","containerPort":\(namespace == "y" ? 81 : 80)},
           {"name":"dns","containerPort":53,"protocol":"UDP"}]}]},
         "status":{"podIP":"\(address)",
           "podIPs":[{"ip":"\(address)"},{"ip":"\(IPFamily.ipv6.fixture(address))"}],
           "phase":"Running"}}
        """)
  }

  static let addresses = [
    "x/a": "10.0.1.1", "x/b": "10.0.1.2", "y/a": "10.0.2.1", "z/a": "10.0.2.2",
    "outside": "192.0.2.7",
  ]

  static func pods(labels: String = "") throws -> [PolicyPod] {
    try [("x/a", "here"), ("x/b", "here"), ("y/a", "there"), ("z/a", "there")].compactMap {
      PolicyPod(try pod($0, addresses[$0] ?? "", node: $1, labels: $0 == "x/b" ? labels : ""))
    }
  }

  static func policy(_ spec: String, namespace: String = "x") throws -> NetworkPolicy {
    NetworkPolicy(
      try JSONValue(parsing: #"{"metadata":{"namespace":"\#(namespace)"},"spec":{\#(spec)}}"#))
  }

  static func rules(_ specs: [String], labels: String = "", family: IPFamily = .ipv4) throws
    -> PolicyRules
  {
    PolicyRules(
      policies: try specs.map { try policy(family.fixture($0)) }, namespaces: namespaces,
      pods: try pods(labels: labels), node: "here", family: family)
  }

  /// What the rules say to a packet, as the kernel would.
  static func passes(
    _ rules: PolicyRules, _ direction: NetworkPolicy.Direction, _ pod: String, _ peer: String,
    _ transport: String, _ port: Int, _ family: IPFamily
  ) throws -> Bool {
    let own = try #require(IPAddress(family.fixture(addresses[pod] ?? "")))
    let other = try #require(IPAddress(family.fixture(addresses[peer] ?? "")))
    guard let clauses = rules.clauses[direction]?[own] else { return true }
    return clauses.contains { clause in
      if let wanted = clause.transport, wanted != transport { return false }
      if !clause.ports.isEmpty, !clause.ports.contains(where: { $0.contains(port) }) {
        return false
      }
      guard let group = clause.group else { return true }
      if case .addresses(let ranges) = group { return ranges.contains { $0.contains(other) } }
      var member = PolicyRules.Member(address: other)
      if case .ports = group { member.port = port }
      return rules.members[group]?.contains(member) ?? false
    }
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var specs: [String]
    var direction = NetworkPolicy.Direction.ingress
    /// Who gets through to x/a, or from it, by TCP 80, TCP 81 and UDP 53.
    var expected: [String]

    init(
      _ specs: String..., direction: NetworkPolicy.Direction = .ingress, tcp80: String = "",
      tcp81: String = "", udp53: String = ""
    ) {
      self.specs = specs
      self.direction = direction
      expected = [tcp80, tcp81, udp53]
    }

    var testDescription: String { specs.joined(separator: " and ") }
  }

  static let all = "outside x/b y/a z/a"
  static let a = #""podSelector":{"matchLabels":{"pod":"a"}}"#
  static func from(_ peers: String, _ ports: String = "") -> String {
    #"\#(a),"ingress":[{"from":[\#(peers)]\#(ports.isEmpty ? "" : #","ports":[\#(ports)]"#)}]"#
  }
  static func to(_ peers: String, _ ports: String = "") -> String {
    let rule = #"{"to":[\#(peers)]\#(ports.isEmpty ? "" : #","ports":[\#(ports)]"#)}"#
    return #"\#(a),"policyTypes":["Egress"],"egress":[\#(rule)]"#
  }

  static let cases = [
    Case(#""podSelector":{"matchLabels":{"pod":"b"}}"#, tcp80: all, tcp81: all, udp53: all),
    Case(#""podSelector":{}"#),
    Case(#""podSelector":{},"ingress":[{}]"#, tcp80: all, tcp81: all, udp53: all),
    // Peers.
    Case(from(#"{"podSelector":{}}"#), tcp80: "x/b", tcp81: "x/b", udp53: "x/b"),
    Case(
      from(#"{"namespaceSelector":{"matchLabels":{"team":"blue"}}}"#), tcp80: "y/a", tcp81: "y/a",
      udp53: "y/a"),
    Case(
      from(#"{"namespaceSelector":{},"podSelector":{"matchLabels":{"pod":"a"}}}"#),
      tcp80: "y/a z/a", tcp81: "y/a z/a", udp53: "y/a z/a"),
    Case(
      from(
        #"{"namespaceSelector":{"matchExpressions":[{"key":"name","operator":"NotIn","values":["x","y"]}]}},"#
          + #"{"podSelector":{"matchLabels":{"pod":"b"}}}"#),
      tcp80: "x/b z/a", tcp81: "x/b z/a", udp53: "x/b z/a"),
    Case(
      from(#"{"ipBlock":{"cidr":"10.0.0.0/8","except":["10.0.2.0/31","10.0.1.0/24"]}}"#),
      tcp80: "z/a", tcp81: "z/a", udp53: "z/a"),
    Case(from(#"{"ipBlock":{"cidr":"2001:db8::/32"}}"#)),
    // Ports.
    Case(from("", #"{"port":80}"#), tcp80: all),
    Case(from("", #"{"port":80,"endPort":90}"#), tcp80: all, tcp81: all),
    Case(from("", #"{"protocol":"UDP"}"#), udp53: all),
    Case(from("", #"{"protocol":"SCTP","port":80}"#)),
    Case(from("", #"{"port":"http"},{"port":"dns","protocol":"UDP"}"#), tcp80: all, udp53: all),
    Case(from("", #"{"port":"dns"}"#)),
    Case(from(#"{"podSelector":{}}"#, #"{"port":80}"#), tcp80: "x/b"),
    // Several policies let through what any of them does.
    Case(#""podSelector":{}"#, from("", #"{"port":81}"#), tcp81: all),
    Case(
      from("", #"{"port":80}"#), #""podSelector":{},"ingress":[{}]"#, tcp80: all, tcp81: all,
      udp53: all),
    // The other direction.
    Case(
      #""podSelector":{},"ingress":[]"#, direction: .egress, tcp80: all, tcp81: all, udp53: all),
    Case(#""podSelector":{},"policyTypes":["Egress"]"#, tcp80: all, tcp81: all, udp53: all),
    Case(#""podSelector":{},"policyTypes":["Egress"]"#, direction: .egress),
    Case(#""podSelector":{},"egress":[{"ports":[{"port":81}]}]"#, direction: .egress, tcp81: all),
    Case(#""podSelector":{},"egress":[{"ports":[{"port":81}]}]"#),
    Case(
      to("", #"{"port":"http"}"#), direction: .egress, tcp80: "x/b z/a", tcp81: "y/a"),
    Case(
      to(#"{"ipBlock":{"cidr":"10.0.2.0/24"}}"#, #"{"port":"http"}"#), direction: .egress,
      tcp80: "z/a", tcp81: "y/a"),
  ]

  @Test(arguments: cases, IPFamily.allCases) func letsThroughWhatPoliciesSay(
    _ test: Case, family: IPFamily
  ) throws {
    let rules = try Self.rules(test.specs, family: family)
    for (expected, (transport, port)) in zip(
      test.expected, [("tcp", 80), ("tcp", 81), ("udp", 53)])
    {
      let passing = try Self.all.split(separator: " ").filter {
        try Self.passes(rules, test.direction, "x/a", String($0), transport, port, family)
      }
      #expect(passing.joined(separator: " ") == expected, "\(transport) \(port)")
    }
  }

  @Test func concernsOnlyPodsOfItsNode() throws {
    let everywhere = try ["x", "y"].map { try Self.policy(#""podSelector":{}"#, namespace: $0) }
    let rules = PolicyRules(
      policies: everywhere, namespaces: Self.namespaces, pods: try Self.pods(), node: "here",
      family: .ipv4)
    #expect(Set(rules.isolated.map(PolicyTable.text)) == ["10.0.1.1", "10.0.1.2"])
  }

  @Test func knowsTheAddressesOfItsOwnPodsBest() throws {
    var known = try Self.pods()
    var own = try #require(known.first)
    own.setAddresses(["10.0.1.9"])
    own.revision = 4
    own.labels = [:]
    func find(_ pods: [PolicyPod]) -> PolicyPod? { pods.first { $0.uid == own.uid } }
    var joined = PolicyPod.joined(known, own: [own])
    #expect(joined.count == 4 && find(joined)?.addresses == own.addresses)
    #expect(find(joined)?.labels?["pod"] == "a", "the API tells newer labels")
    own.revision = 6
    #expect(find(PolicyPod.joined(known, own: [own]))?.labels == [:])
    // A pod that is gone, but not yet for the API, had the address before.
    known[1].setAddresses(["10.0.1.9"])
    joined = PolicyPod.joined(known, own: [own])
    #expect(!joined.contains { $0.uid == "x/b" })
  }

  @Test func passesOverPodsWithoutAnAddressOfTheirOwn() throws {
    var pod = try Self.pod("x/a", "10.0.1.1", node: "here")
    let peer = PeerView.pods.reduce(pod).flatMap(PolicyPod.init)
    #expect(peer?.addresses == PolicyPod(pod)?.addresses && peer?.ports == PolicyPod(pod)?.ports)
    pod.set("Succeeded", at: "status", "phase")
    #expect(PolicyPod(pod)?.addresses == [])
    pod.set(true, at: "spec", "hostNetwork")
    #expect(PolicyPod(pod) == nil)
  }

  @Test func joinsRanges() {
    #expect(PolicyRules.joined([5...9, 1...2, 3...3, 7...8, 11...12]) == [1...3, 5...9, 11...12])
  }

  /// nft itself takes every change, and arrives where one that began anew would.
  @Test(
    .enabled(
      if: ServiceProxyTests.canRunRules,
      "needs root, /usr/sbin/nft and unshare: run tools/test as root"), arguments: IPFamily.allCases
  )
  func changesWhatIsOther(family: IPFamily) throws {
    var steps = try Self.cases.map { try Self.rules($0.specs, family: family) }
    let friends = Self.from(#"{"podSelector":{"matchLabels":{"friend":"yes"}}}"#)
    steps.append(try Self.rules([friends], family: family))
    steps.append(try Self.rules([friends], labels: #","friend":"yes""#, family: family))
    var table = PolicyTable(family: family, podsMayShareLink: true)
    let texts = steps.map { table.change(to: $0) }
    let last = try #require(texts.last)
    #expect(last.split(separator: "\n").count == 1 && last.contains(family.fixture("{ 10.0.1.2 }")))
    #expect(table.change(to: try #require(steps.last)).isEmpty)
    func print(_ texts: [String]) throws -> [String] {
      // Names are counted.
      try ServiceProxyTests.print(texts.filter { !$0.isEmpty })
        .replacing(#/([a-z])-[0-9]+/#) { $0.output.1 }.split(separator: "\n").map(String.init)
        .sorted()
    }
    var new = PolicyTable(family: family, podsMayShareLink: true)
    #expect(try print(texts) == print([new.change(to: try #require(steps.last))]))
    #expect(try print(texts + [table.change(to: PolicyRules())]).isEmpty)
  }
}
