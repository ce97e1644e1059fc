import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct MirroredSlicesTests {
  static func endpoints(_ addresses: [String], port: Int64 = 80) -> JSONValue {
    [
      "metadata": ["name": "db", "namespace": "n", "uid": "e", "labels": ["a": "b"]],
      "subsets": [
        [
          "addresses": .array(addresses.map { ["ip": .string($0)] }),
          "ports": [["name": "x", "port": .int(port), "protocol": "TCP"]],
        ]
      ],
    ]
  }

  @Test func whatIsWrittenByHandIsMirrored() {
    let service: JSONValue = ["spec": ["clusterIP": "10.0.0.1"]]
    let endpoints = Self.endpoints(["1.2.3.4"])
    #expect(MirroredSlices.isMirrored(endpoints, service: service))
    #expect(!MirroredSlices.isMirrored(endpoints, service: nil))
    #expect(!MirroredSlices.isMirrored(endpoints, service: ["spec": ["selector": ["a": "b"]]]))
    var skipped = endpoints
    skipped.set("true", at: "metadata", "labels", MirroredSlices.skipLabel)
    #expect(!MirroredSlices.isMirrored(skipped, service: service))
  }

  @Test func aSliceForEachFamilyAndListOfPorts() throws {
    let plan = MirroredSlices.plan(endpoints: Self.endpoints(["1.2.3.4", "::1"]), found: [])
    #expect(Set(plan.create.map { $0["addressType"] }) == ["IPv4", "IPv6"])
    let made = try #require(plan.create.first { $0["addressType"] == "IPv4" })
    #expect(made.meta.label("kubernetes.io/service-name") == "db" && made.meta.label("a") == "b")
    #expect(made["endpoints"] == [["addresses": ["1.2.3.4"], "conditions": ["ready": true]]])
    #expect(made["ports"] == [["name": "x", "port": 80, "protocol": "TCP"]])
    let same = MirroredSlices.plan(endpoints: Self.endpoints(["1.2.3.4"]), found: [made])
    #expect(same == EndpointSlicePlanner.Plan())
    let more = MirroredSlices.plan(
      endpoints: Self.endpoints(["1.2.3.4", "1.2.3.5"]), found: [made])
    #expect(more.update.first?["endpoints"]?.arrayValue?.count == 2 && more.create.isEmpty)
    #expect(more.update.first?.at("metadata", "generateName") == nil)
    // What would go is used again.
    let other = MirroredSlices.plan(endpoints: Self.endpoints(["1.2.3.4"], port: 81), found: [made])
    #expect(other.delete.isEmpty && other.create.isEmpty)
    #expect(other.update.map { $0["ports"]?[0]?["port"] } == [81])
    let both = MirroredSlices.plan(
      endpoints: Self.endpoints(["1.2.3.4", "::1"], port: 81), found: plan.create)
    #expect(both.delete.isEmpty && both.create.isEmpty && both.update.count == 2)
  }

  @Test func endpointsWithoutPortsAreMirroredOnce() throws {
    var endpoints = Self.endpoints(["1.2.3.4"])
    endpoints["subsets"] = [["addresses": [["ip": "1.2.3.4"]]]]
    endpoints.set(["a": "b", TriggerTimes.annotation: "t"], at: "metadata", "annotations")
    var made = try #require(MirroredSlices.plan(endpoints: endpoints, found: []).create.first)
    #expect(made["ports"] == [] && made.meta.annotations.dictionary == ["a": "b"])
    // So the API shows it.
    made["ports"] = .null
    #expect(
      MirroredSlices.plan(endpoints: endpoints, found: [made]) == EndpointSlicePlanner.Plan())
  }
}
