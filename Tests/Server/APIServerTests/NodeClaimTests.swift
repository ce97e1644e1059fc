import ClusterConfiguration
import Foundation
import HostEnrollment
import JSONDocument
import KubernetesCore
import Testing

@testable import APIServer

/// A node cannot report the values by which another node gets traffic or pods.
@Suite struct NodeClaimTests {
  private static let nodes: String = "/api/v1/nodes"

  private static func client(_ node: String, _ server: TestServer) -> TestClient {
    server.client(of: "system:node:\(node)").with("Impersonate-Group", "system:nodes")
  }

  private static func address(_ text: String, type: String = "InternalIP") -> JSONValue {
    ["status": ["addresses": [["type": .string(type), "address": .string(text)]]]]
  }

  private static func annotation(_ key: String, _ value: String) -> JSONValue {
    ["metadata": ["annotations": .object([key: .string(value)])]]
  }

  private static func register(_ name: String, _ fields: JSONValue, _ server: TestServer)
    async throws -> TestResponse
  {
    var node = fields
    node.set(.string(name), at: "metadata", "name")
    return try await client(name, server).send(.POST, nodes, node)
  }

  /// Each claims a value of the node `victim`, or one in a range of the cluster.
  private static let thefts: [JSONValue] = [
    address("192.0.2.12"), address("192.0.2.12", type: "ExternalIP"),
    address("192.0.2.12", type: "Hostname"), address("::ffff:192.0.2.12"), address("10.96.0.10"),
    annotation(NodeAnnotation.hostNetwork, "192.0.2.12/24"),
    annotation(NodeAnnotation.secondaryHostNetwork, "2001:DB8:0::12/64"),
    annotation("alpha.kubernetes.io/provided-node-ip", "192.0.2.13, 192.0.2.12"),
    annotation(NodeAnnotation.fixedPodRange, "10.244.1.0/24"),
    ["spec": ["podCIDR": "10.244.1.128/25"]], ["spec": ["podCIDRs": ["10.244.0.0/17"]]],
    ["spec": ["podCIDR": "10.96.1.0/24"]], ["spec": ["podCIDR": "192.0.2.12/32"]],
    ["spec": ["providerID": "cloud://victim"]],
    ["metadata": ["labels": ["kubernetes.io/hostname": "victim"]]],
  ]

  @Test func theValuesOfAnotherNodeAreDeniedUntilItIsDeleted() async throws {
    let services = try #require(IPRange("10.96.0.0/16"))
    try await TestServer.run(
      adjust: { $0.nodeInventory.serviceRanges = [services] },
      body: { server in
        var victim = Self.annotation(NodeAnnotation.secondaryHostNetwork, "2001:db8::12/64")
        victim["status"] = Self.address("192.0.2.12")["status"]
        victim["spec"] = ["podCIDR": "10.244.1.0/24", "providerID": "cloud://victim"]
        #expect(try await Self.register("victim", victim, server).status == 201)
        #expect(try await Self.register("old", Self.address("192.0.2.13"), server).status == 201)
        for theft in Self.thefts {
          let created = try await Self.register("new", theft, server)
          #expect(created.message.contains("is not allowed to report"), "\(theft.text)")
          let path = Self.nodes + (theft["status"] == nil ? "/old" : "/old/status")
          let patched = try await Self.client("old", server).merge(path, theft)
          #expect(patched.message.contains("is not allowed to report"), "\(theft.text)")
        }
        _ = try await server.admin.send(.DELETE, Self.nodes + "/victim")
        #expect(try await Self.register("new", victim, server).status == 201)
      })
  }

  @Test func aHostReportsOnlyTheAddressWithWhichItJoined() async throws {
    try await TestServer.run(
      adjust: { $0.nodeInventory.allocatesPodRanges = true },
      body: { server in
        #expect(try await Self.register("early", Self.address("192.0.2.11"), server).status == 201)
        for (name, address) in [("one", "192.0.2.11"), ("two", "192.0.2.12")] {
          let record = HostRecord(
            host: HostConfiguration(name: name, address: address), secret: "s", phase: .started,
            joined: Date())
          _ = try await server.admin.create(
            "/api/v1/namespaces/kube-system/secrets", record.object())
        }
        let denied: [(String, JSONValue)] = [
          ("one", Self.address("192.0.2.99")), ("other", Self.address("192.0.2.12")),
          ("one", ["spec": ["podCIDR": "fd00:10:244:ff::1/128"]]),
          ("other", ["metadata": ["labels": ["kubernetes.io/hostname": "two"]]]),
          ("one", ["metadata": ["labels": ["kubernetes.io/hostname": "future"]]]),
        ]
        for (name, fields) in denied {
          #expect(try await Self.register(name, fields, server).status == 403, "\(fields.text)")
        }
        // The record outranks a Node that reported the address first.
        #expect(try await Self.register("one", Self.address("192.0.2.11"), server).status == 201)

        // An address from a cloud controller does not fail the kubelet's later updates.
        let status = Self.nodes + "/one/status"
        _ = try await server.admin.merge(status, Self.address("198.51.100.1", type: "ExternalIP"))
        let heartbeat: JSONValue = [
          "status": ["conditions": [["type": "Ready", "status": "True"]]]
        ]
        #expect(try await Self.client("one", server).merge(status, heartbeat).status == 200)
      })
  }

  @Test func hostsShareAnExternalAddressOnlyAsAnExternalIP() async throws {
    try await TestServer.run { server in
      let floating = Self.address("192.0.2.100", type: "ExternalIP")
      for (name, address) in [("one", "192.0.2.11"), ("two", "192.0.2.12")] {
        var host = HostConfiguration(name: name, address: address)
        host.addresses.external = ["192.0.2.100"]
        let record = HostRecord(host: host, secret: "s", phase: .started, joined: Date())
        _ = try await server.admin.create("/api/v1/namespaces/kube-system/secrets", record.object())
        for denied in [Self.address("192.0.2.100"), Self.address("192.0.2.99", type: "ExternalIP")]
        {
          #expect(try await Self.register(name, denied, server).status == 403)
        }
        #expect(try await Self.register(name, floating, server).status == 201)
      }
      #expect(try await Self.register("other", floating, server).status == 403)
    }
  }

  @Test func theHollowLabelHidesNoClaim() async throws {
    try await TestServer.run { server in
      var hollow = Self.address("192.0.2.12")
      hollow["metadata"] = ["labels": ["taffrail.dev/hollow": "true"]]
      hollow["spec"] = ["podCIDR": "10.244.1.0/24"]
      #expect(try await Self.register("hollow", hollow, server).status == 201)
      let range: JSONValue = ["spec": ["podCIDR": "10.244.1.0/24"]]
      #expect(try await Self.register("real", range, server).status == 403)
      #expect(try await Self.register("real", Self.address("192.0.2.12"), server).status == 201)
      let unlabelled = try await Self.client("hollow", server).merge(
        Self.nodes + "/hollow", ["metadata": ["labels": .null]])
      #expect(unlabelled.message.contains("it belongs to \"real\""))
    }
  }

  @Test func theFirstNodeOfANewClusterCannotListAllPods() async throws {
    try await TestServer.run { server in
      let older: JSONValue = ["status": ["nodeInfo": ["kubeletVersion": "v1.36.2+taffrail"]]]
      #expect(try await Self.register("first", older, server).status == 201)
      _ = try await server.admin.create(
        "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
        ["metadata": ["name": "p"], "spec": ["podSelector": [:]]])
      #expect(try await Self.client("first", server).get("/api/v1/pods").status == 403)
    }
  }
}
