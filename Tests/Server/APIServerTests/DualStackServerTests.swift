import HTTPRelay
import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct DualStackServerTests {
  private static let dual: String = "fd00:96::/112,10.96.0.0/16"
  private static let services: String = "/api/v1/namespaces/default/services"
  private static let dns: String = "/api/v1/namespaces/kube-system/services/kube-dns"

  @Test func aServiceGainsAndReleasesItsSecondaryAddress() async throws {
    try await TestServer.run(serviceRange: Self.dual) { server in
      let admin = server.admin
      func put(_ name: String, _ spec: JSONValue) async throws -> (code: Int, text: String) {
        let response = try await admin.send(
          .PUT, "\(Self.services)/\(name)", KindTests.service(name, spec))
        return (Int(response.status), response.status < 300 ? "" : response.message)
      }
      func addresses() async throws -> [String] {
        let list = try await admin.get("/apis/networking.k8s.io/v1/ipaddresses").json
        return (list["items"]?.arrayValue ?? []).filter {
          $0.at("spec", "parentRef", "name") == "a"
        }
        .map { "\($0.meta.label("ipaddress.kubernetes.io/ip-family") ?? "") \($0.meta.name)" }
      }
      func both(_ secondary: String) -> JSONValue {
        [
          "ipFamilyPolicy": "RequireDualStack", "clusterIP": "10.96.0.5",
          "clusterIPs": ["10.96.0.5", .string(secondary)],
        ]
      }
      #expect(try await put("a", ["clusterIP": "10.96.0.5"]).code == 201)
      #expect(try await put("a", both("fd00:96::1")).text.contains("already allocated"))
      #expect(try await put("a", both("FD00:96:0::5")).code == 200)
      #expect(try await addresses() == ["IPv4 10.96.0.5", "IPv6 fd00:96::5"])
      #expect(try await put("b", ["clusterIP": "fd00:96::5"]).text.contains("already allocated"))
      #expect(try await put("a", both("fd00:96::6")).text.contains("may not change once set"))
      #expect(try await put("a", ["clusterIPs": ["10.96.0.5"]]).text.contains("'SingleStack'"))
      #expect(try await put("a", ["ipFamilyPolicy": "SingleStack"]).code == 200)
      #expect(try await addresses() == ["IPv4 10.96.0.5"])
      #expect(try await put("b", ["clusterIP": "fd00:96::5"]).code == 201)
      for last in ["alias", "deletion"] {
        #expect(try await put("a", ["ipFamilyPolicy": "PreferDualStack"]).code == 200)
        #expect(try await addresses().count == 2)
        if last == "alias" {
          #expect(try await put("a", ["type": "ExternalName", "externalName": "a.b"]).code == 200)
        } else {
          _ = try await admin.send(.DELETE, "\(Self.services)/a")
        }
        #expect(try await addresses().isEmpty)
      }
      let keys = server.replica.current().entries(prefix: Key("allocations/services/"))
      #expect(
        keys.map { Allocations.address(in: $0.key) } == ["fd00:96::1", "fd00:96::5", "fd00:96::a"])
    }
  }

  /// The second value is the stored record, whose format must not change.
  @Test(arguments: [("10.96.0.0/16", nil), (dual, "IPv6,IPv4")] as [(String, String?)])
  func theFamiliesOfAStoredClusterCannotChange(range: String, record: String?) async throws {
    try await TestServer.run(serviceRange: range) { server in
      let entry = server.replica.current().get(Key("allocations/families"))
      #expect(entry?.value == record.map { Array($0.utf8) })
      for other in ["fd00:96::/112", "10.96.0.0/16,fd00:96::/112"] {
        let error = await #expect(throws: APIServerError.self) {
          try await TestServer.start(keys: server.keys, store: server.replica, serviceRange: other)
        }
        #expect(error?.description.contains("families \(record ?? "IPv4"), but") == true)
      }
      try await TestServer.start(keys: server.keys, store: server.replica, serviceRange: range)
        .shutdown()
    }
  }

  @Test func onlyTheUnmodifiedDNSServiceIsRemoved() async throws {
    try await TestServer.run { server in
      func startWithoutDNS() async throws {
        try await TestServer.start(keys: server.keys, store: server.replica) {
          $0.createsDNSService = false
          $0.removesDNSService = true
        }.shutdown()
      }
      try await startWithoutDNS()
      #expect(try await server.admin.get(Self.dns).status == 404)
      var service = Bootstrap.dnsService(address: "10.96.0.10")
      service.set(["k8s-app": "kube-dns"], at: "spec", "selector")
      #expect(try await server.admin.send(.PUT, Self.dns, service).status == 201)
      try await startWithoutDNS()
      #expect(try await server.admin.get(Self.dns).status == 200)
    }
  }

  @Test(arguments: [
    ("InternalIP=10.0.0.1 InternalIP=fd00::1", "fd00::1"),
    ("ExternalIP=2001:db8::1 InternalIP=10.0.0.1", "10.0.0.1"),
    ("Hostname=a ExternalIP=192.0.2.1", "192.0.2.1"), ("Hostname=a", "a"),
    ("InternalIP=10.0.0.1 ExternalIP=192.0.2.9", "192.0.2.9"),
  ])
  func kubeletsAreDialedInThePrimaryFamily(addresses: String, expected: String) {
    var node = CoreV1.Node([:])
    node.metadata.annotations["alpha.kubernetes.io/provided-node-ip"] = "192.0.2.9"
    node.status.addresses = addresses.split(separator: " ").map { entry in
      let parts = entry.split(separator: "=").map { JSONValue.string(String($0)) }
      return CoreV1.NodeAddress(["type": parts[0], "address": parts[1]])
    }
    #expect(KubeletClient.address(of: node, preferring: .ipv6) == expected)
  }

  @Test func endpointsOfThePrimaryFamilyArePreferred() {
    let slices = ["10.0.0.1", "fd00::1"].map { address -> JSONValue in
      ["ports": [["port": 80]], "endpoints": [["addresses": [.string(address)]]]]
    }
    let service: JSONValue = ["spec": ["ipFamilies": ["IPv6", "IPv4"]]]
    func ready(_ slices: [JSONValue]) -> [String] {
      ServiceEndpoints(slices: slices, port: "", of: service).ready.map(\.authority)
    }
    #expect(ready(slices) == ["[fd00::1]:80"] && ready([slices[0]]) == ["10.0.0.1:80"])
  }

  @Test func tunnelsFollowPodRangesOrNodeNames() async throws {
    var stored: APIServerConfiguration?
    func keep(_ configuration: inout APIServerConfiguration) { stored = configuration }
    try await TestServer.run(serviceRange: Self.dual, adjust: keep) { server in
      let node: JSONValue = [
        "apiVersion": "v1", "kind": "Node",
        "metadata": ["name": "a", "annotations": [NodeAnnotation.hostNetwork: "fd00::2/64"]],
        "spec": ["podCIDRs": ["fd00:244::/64", "10.244.0.0/24"]],
        "status": [
          "addresses": [["type": "InternalIP", "address": "fd00::2"]],
          "daemonEndpoints": ["kubeletEndpoint": ["Port": 10250]],
          "nodeInfo": ["kubeletVersion": "v1.36.0+taffrail"],
        ],
      ]
      #expect(try await server.admin.send(.POST, "/api/v1/nodes", node).status == 201)
      var configuration = try #require(stored)
      configuration.tunnelsToPods = true
      for (isExternal, address, nodeName, expected) in [
        (false, "fd00:244::5", "", true), (false, "10.244.0.5", "", true),
        (false, "10.9.0.5", "a", false), (true, "10.9.0.5", "a", true),
        (true, "10.244.0.5", "", false), (true, "fd00::2", "a", false),
      ] {
        configuration.hasExternalPodNetwork = isExternal
        let tunnels = try #require(try PodTunnels(configuration, store: server.replica))
        #expect(try (tunnels.tunnel(to: address, on: nodeName) != nil) == expected, "\(address)")
      }
    }
  }
}
