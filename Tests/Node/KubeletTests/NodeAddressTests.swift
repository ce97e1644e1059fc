import ClusterConfiguration
import JSONDocument
import KubernetesCore
import KubernetesSchema
import Testing

@testable import Kubelet

/// The addresses, taints and annotations of a Node, with dual stack and with a cloud provider.
@Suite struct NodeAddressTests {
  private static func configuration(_ addresses: String, cloud: Bool = false)
    -> KubeletConfiguration
  {
    let parts = addresses.split(separator: ",").map(String.init)
    var configuration = KubeletConfiguration(
      nodeName: "n", address: parts[0], kubeconfig: "", rootDirectory: "/", runtimeEndpoint: "",
      podRange: "", clusterPodRange: "", servingCertificate: "", servingKey: "",
      clientAuthority: "", resolverPath: "")
    configuration.secondaryAddress = parts.dropFirst().first
    configuration.settings.network.externalCloudProvider = cloud
    return configuration
  }

  private static func node(_ configuration: KubeletConfiguration) -> NodeObject {
    let facts = MachineFacts(
      cpuCount: 1, memoryBytes: 1 << 30, storageBytes: 1 << 34, kernelVersion: "",
      operatingSystem: "", machineID: "", bootID: "")
    return NodeObject(
      configuration: configuration, facts: facts, runtimeVersion: "", now: Sample.at(0))
  }

  /// Builds a Node from entries such as `InternalIP=192.0.2.1`.
  private static func stored(_ entries: [String]) -> CoreV1.Node {
    var node = CoreV1.Node(["metadata": ["name": "n"], "status": [:]])
    node.status.addresses = entries.map { entry in
      let parts = entry.split(separator: "=").map { JSONValue.string(String($0)) }
      return CoreV1.NodeAddress(["type": parts[0], "address": parts[1]])
    }
    return node
  }

  private static func updated(_ stored: CoreV1.Node, by configuration: KubeletConfiguration) throws
    -> CoreV1.Node
  {
    CoreV1.Node(
      try StrategicMergePatch.apply(
        node(configuration).statusPatch(for: stored.json), to: stored.json,
        typeName: "io.k8s.api.core.v1.Node"))
  }

  @Test(arguments: [
    [], ["InternalIP=192.0.2.9", "Hostname=n"],
    ["InternalIP=192.0.2.1", "InternalIP=2001:db8::9", "ExternalIP=203.0.113.1"],
  ])
  func theKubeletWritesBothInternalIPs(before: [String]) throws {
    let node = try Self.updated(
      Self.stored(before), by: Self.configuration("2001:db8::1,192.0.2.1"))
    let expected = Self.stored(["InternalIP=2001:db8::1", "InternalIP=192.0.2.1", "Hostname=n"])
    #expect(node.status.json["addresses"] == expected.status.json["addresses"])
  }

  @Test(arguments: [
    ([], ["InternalIP=192.0.2.1", "Hostname=n"]),
    (["ExternalIP=203.0.113.1", "Hostname=h"], ["ExternalIP=203.0.113.1", "Hostname=h"]),
  ])
  func aCloudProvidersAddressesStay(before: [String], after: [String]) throws {
    let configuration = Self.configuration("192.0.2.1", cloud: true)
    let node = try Self.updated(Self.stored(before), by: configuration)
    #expect(node.status.json["addresses"] == Self.stored(after).status.json["addresses"])
  }

  @Test func theConditionsAndAnnotationsOfOthersStay() throws {
    var stored = Self.stored([])
    let condition: JSONValue = ["type": "NetworkUnavailable", "status": "False", "reason": "IsUp"]
    stored.status.conditions = [CoreV1.NodeCondition(condition)]
    stored.metadata.annotations["flannel.alpha.coreos.com/public-ip"] = "192.0.2.1"
    let configuration = Self.configuration("192.0.2.1")
    let patch = Self.node(configuration).statusPatch(for: stored.json)
    let written = CoreV1.Node(patch).status.conditions.map(\.type)
    #expect(written.contains("Ready") && !written.contains("NetworkUnavailable"))
    let node = try Self.updated(stored, by: configuration)
    let kept: JSONValue? = node.status.conditions.first { $0.type == "NetworkUnavailable" }?.json
    #expect(kept == condition)
    #expect(node.metadata.json == stored.metadata.json)
  }

  @Test(arguments: [
    (true, true, "CalicoIsDown", "False"), (false, true, "CalicoIsDown", "True"),
    (true, false, "CalicoIsDown", "True"), (true, true, "NoRouteCreated", "True"),
  ])
  func aWorkingBuiltInNetworkClearsAPluginsCondition(
    isBuiltIn: Bool, isReady: Bool, reason: String, expected: String
  ) throws {
    var node = Self.node(Self.configuration("192.0.2.1"))
    let ranges = try #require(IPRanges(parsing: "10.244.0.0/16"))
    node.configuration.network = NodeNetworkSettings(
      addresses: try #require(IPAddresses(parsing: "192.0.2.1")), clusterRanges: ranges,
      serviceRanges: ranges, cniDirectory: "", cniNetwork: "", ipamDirectory: "")
    node.configuration.settings.network.disabled = isBuiltIn ? [] : [.network]
    node.problem = isReady ? nil : "NetworkReady=false"
    let old: JSONValue = [
      "type": "NetworkUnavailable", "status": "True", "reason": .string(reason),
    ]
    let conditions = CoreV1.NodeStatus(node.status(old: ["conditions": [old]])).conditions
    #expect(conditions.filter { $0.type == "NetworkUnavailable" }.map(\.status) == [expected])
  }

  @Test(arguments: [true, false])
  func registrationAwaitsTheCloudProvider(cloud: Bool) {
    var configuration = Self.configuration("192.0.2.1,2001:db8::1", cloud: cloud)
    configuration.providerID = "example://n"
    let node = CoreV1.Node(Self.node(configuration).object)
    #expect(
      node.spec.taints.map { "\($0.key)=\($0.value):\($0.effect)" }
        == (cloud ? ["node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule"] : []))
    #expect(
      node.metadata.annotations["alpha.kubernetes.io/provided-node-ip"]
        == (cloud ? "192.0.2.1,2001:db8::1" : nil))
    #expect(node.spec.providerID == "example://n")
    #expect(node.spec.json["podCIDRs"] == nil)
  }

  @Test func fixedRangesAreRegistered() {
    var configuration = Self.configuration("192.0.2.1,2001:db8::1")
    configuration.podRange = "10.1.1.0/24,fd00:1::/64"
    let spec = CoreV1.Node(Self.node(configuration).object).spec
    #expect(spec.podCIDR == "10.1.1.0/24" && spec.podCIDRs == ["10.1.1.0/24", "fd00:1::/64"])
  }

  @Test(arguments: [
    (false, ["InternalIP=192.0.2.9"], ["192.0.2.1"]),
    (true, ["Hostname=n"], ["192.0.2.1"]),
    (true, ["ExternalIP=203.0.113.1", "InternalIP=192.0.2.9"], ["192.0.2.9"]),
    (true, ["InternalIP=x", "ExternalIP=203.0.113.1"], ["203.0.113.1"]),
    (
      true, ["ExternalIP=203.0.113.1", "InternalIP=2001:db8::1", "InternalIP=2001:db8::2"],
      ["2001:db8::1", "203.0.113.1"]
    ),
  ])
  func hostIPs(cloud: Bool, reported: [String], expected: [String]) {
    let addresses = NodeAddresses(Self.configuration("192.0.2.1", cloud: cloud))
    #expect(addresses.hostAddresses(of: Self.stored(reported)) == expected)
  }

  @Test(arguments: [
    ("192.0.2.1", ["fd00::2", "10.0.0.2", "10.0.0.3"], ["10.0.0.2", "fd00::2"]),
    ("2001:db8::1,192.0.2.1", ["10.0.0.2", "fd00:0::02"], ["fd00::2", "10.0.0.2"]),
    ("192.0.2.1", ["fd00::2"], ["fd00::2"]), ("192.0.2.1", [""], []),
  ])
  func podIPsBeginWithThePrimaryFamily(node: String, reported: [String], expected: [String]) {
    #expect(NodeAddresses(Self.configuration(node)).podAddresses(reported: reported) == expected)
  }
}
