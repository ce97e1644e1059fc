import ClusterChecks
import JSONDocument
import KubernetesCore
import Testing

@testable import ClusterImport

struct ExposureTests {
  private static let pool: String = "taffrail.dev/load-balancer-pool"

  private func imported(_ arguments: [String]) throws -> ImportedCluster {
    var source = Source.k3s
    source.addK3sServer(arguments)
    source.add(.nodes, "agent")
    return try source.imported()
  }

  @Test func externalAddressesBecomeAnOptionThatTheUserCanEdit() throws {
    let cluster = try imported(["--node-external-ip", "192.0.2.9,2001:DB8::9,127.0.0.1"])
    #expect(cluster.reported("flags") == ["Node server: the external address 127.0.0.1"])
    var host = try imported(["--flannel-iface", "eth1"]).hosts[0]
    try host.adopt(options: host.options(first: host))
    #expect(host.isMultihomed && !cluster.hosts[1].isMultihomed)
    try host.adopt(options: "node-external-ip: none")
    #expect(!host.isMultihomed && host.addresses.external.isEmpty)
    try host.adopt(options: cluster.hosts[0].options(first: host))
    #expect(host.addresses.external == ["192.0.2.9", "2001:db8::9"])
    #expect(throws: ImportError.self) { try host.adopt(options: "node-external-ip: [eth0]") }
  }

  @Test(arguments: [
    ("--node-external-ip 192.0.2.9", false), ("--flannel-external-ip", false),
    ("--node-external-ip 192.0.2.9 --flannel-external-ip", true),
    ("--vpn-auth name=tailscale,joinKey=swordfish", true),
  ])
  func findsHostsBehindNAT(arguments: String, isFound: Bool) throws {
    let cluster = try imported(arguments.split(separator: " ").map(String.init))
    #expect(cluster.knownFindings.map(\.kind) == (isFound ? [.hostUnreachable] : []))
    #expect(!"\(cluster.report.lines) \(cluster.knownFindings)".contains("swordfish"))
  }

  @Test(
    arguments: [
      ("nodeport-addresses=10.0.0.0/8", ["10.0.0.0/8"]), ("proxy-mode=nftables", []), ("v=1", nil),
    ] as [(String, [String]?)])
  func readsNodePortAddresses(argument: String, expected: [String]?) throws {
    let host = try imported(["--kube-proxy-arg", argument]).hosts[0]
    #expect(host.nodePortRanges?.map(\.description) == expected)
  }

  @Test(arguments: [true, false])
  func poolsMoveOnlyIfTheyHadAnEffect(selectsNodes: Bool) throws {
    var source = Source.k3s
    var node: JSONValue = ["metadata": ["labels": [ServiceLB.poolLabel: "inside"]]]
    var service = CoreV1.Service(node)
    node.meta.labels[ServiceLB.enableLabel] = selectsNodes ? "true" : nil
    service.spec.type = "LoadBalancer"
    service.metadata.annotations = [
      "service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8, fd00::/8",
      "svccontroller.k3s.cattle.io/priorityclassname": "high",
    ]
    source.add(.nodes, "one", node)
    source.add(.nodes, "two")
    source.add(.services, "a/web", service.json)
    let cluster = try source.imported()
    for uid in ["nodes/one", "services/a/web"] {
      #expect(cluster[uid]?.meta.label(Self.pool) == (selectsNodes ? "inside" : nil))
    }
    #expect(cluster.reported("excluded-nodes") == (selectsNodes ? ["Node two"] : nil))
    let spec = CoreV1.Service(try #require(cluster["services/a/web"])).spec
    #expect(spec.loadBalancerSourceRanges == ["10.0.0.0/8", "fd00::/8"])
    var unused = [
      "annotation svccontroller.k3s.cattle.io/priorityclassname on 1 object: Service a/web"
    ]
    if !selectsNodes {
      unused.append("label \(ServiceLB.poolLabel) on 2 objects: Node one, Service a/web")
    }
    #expect(cluster.reported("k3s-metadata") == unused)
  }

  @Test(arguments: ["[pool=010]", "pool=010", "{pool: 010}"])
  func adoptsLabelsAndAddresses(labels: String) throws {
    var cluster = try imported(["--node-external-ip", "192.0.2.9", "--flannel-external-ip"])
    #expect(
      cluster.knownFindings.first?.message.contains("--accept hostUnreachable:nodes/server") == true
    )
    try cluster.hosts[0].adopt(options: "address: 100.64.0.1\nnode-label: \(labels)")
    #expect(cluster.hosts[0].plannedLabels == ["pool": "010"])
    #expect(cluster.hosts[0].clusterAddresses == ["100.64.0.1"] && cluster.knownFindings.isEmpty)
  }

  @Test(
    arguments: [
      ["--tls-san", "192.0.2.9,127.0.0.1,api.example"], ["--server", "https://192.0.2.9:6443"],
    ], ["none", "192.0.2.9"])
  func anAPIAddressIsUnassignedUntilTheOptionsDecide(arguments: [String], value: String) throws {
    var cluster = try imported(arguments)
    try cluster.hosts[0].adopt(options: "node-external-ip: 192.0.2.8")
    #expect(cluster.unassignedAddresses == ["192.0.2.9"])
    try cluster.hosts[0].adopt(options: "node-external-ip: \(value)")
    #expect(cluster.unassignedAddresses.isEmpty)
  }

  @Test(arguments: [("--source=service", true), ("--exclude-target-net=10.0.0.0/8", false)])
  func findsExternalDNSOnceAHostHasAnExternalAddress(argument: String, isFound: Bool) throws {
    var source = Source.k3s
    source.addK3sServer([])
    source.add(.services, "a/web", ["spec": ["type": "LoadBalancer"]])
    let container: JSONValue = ["image": "external-dns:v1", "args": [.string(argument)]]
    source.add(.deployments, "a/dns", ["spec": ["template": ["spec": ["containers": [container]]]]])
    var cluster = try source.imported()
    #expect(cluster.knownFindings.isEmpty)
    try cluster.hosts[0].adopt(options: "node-external-ip: 192.0.2.9")
    #expect(cluster.knownFindings.map(\.kind) == (isFound ? [.portExposed] : []))
  }

  @Test func addedHostsMoveToTheSettings() throws {
    var source = Source.k3s
    source.addK3sServer([])
    let data: JSONValue = [
      "Corefile": ". {\nhosts /etc/coredns/NodeHosts\n}",
      "NodeHosts": "10.0.0.1 server git\n# 10.0.0.2 old\n10.0.0.3 nas.example\nwrong line",
    ]
    source.add(.configMaps, "kube-system/coredns", ["data": data])
    let cluster = try source.imported()
    #expect(cluster.setting("dns.hosts") == "git=10.0.0.1,nas.example=10.0.0.3")
    #expect(cluster.reported("node-names") == ["server"])
    #expect(cluster.reported("corefile") == ["NodeHosts: wrong line"])
  }
}
