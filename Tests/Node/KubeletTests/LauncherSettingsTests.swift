import JSONDocument
import KubernetesCore
import PodNetwork
import Testing

@testable import Kubelet

struct LauncherSettingsTests {
  private var configuration: KubeletConfiguration = KubeletConfiguration(
    nodeName: "n", address: "192.0.2.1", kubeconfig: "/k", rootDirectory: "/r",
    runtimeEndpoint: "unix:///s", podRange: "", clusterPodRange: "10.1.0.0/16",
    servingCertificate: "/c", servingKey: "/key", clientAuthority: "/ca",
    resolverPath: "/etc/resolv.conf")

  private func value(of flag: String) -> String? {
    configuration.arguments.drop { $0 != flag }.dropFirst().first
  }

  @Test(arguments: ["", "memory.available<100Mi,nodefs.available<7.5%", "nodefs.inodesFree<1001"])
  mutating func evictionThresholdsSurviveTheirFlag(text: String) throws {
    #expect(value(of: "--eviction-hard") == nil)
    configuration.evictionThresholds = try EvictionThresholds(parsing: text)
    let flag = try #require(value(of: "--eviction-hard"))
    #expect(try EvictionThresholds(parsing: flag) == configuration.evictionThresholds)
  }

  @Test mutating func listsHaveTheSyntaxOfTheirFlags() throws {
    configuration.labels = ["b": "", "a": "1"]
    configuration.kubeReserved = try ResourceReservation(parsing: "memory=1Gi, cpu=250m")
    #expect(value(of: "--node-labels") == "a=1,b=")
    #expect(value(of: "--kube-reserved") == "cpu=250m,memory=1Gi")
    for flag in ["--system-reserved", "--pod-cidr", "--cni-dir", "--resolv-conf"] {
      #expect(!configuration.arguments.contains(flag))
    }
  }

  @Test(arguments: [
    (true, "10.1.2.0/24", "10.1.2.0/24"), (false, "10.1.2.0/24", "10.1.1.0/24"), (true, nil, nil),
  ])
  func onlyNodesWithFixedRangesTrustAReportedRange(
    usesFixedRanges: Bool, reported: String?, routed: String?
  ) {
    var node = CoreV1.Node()
    node.spec.podCIDR = "10.1.1.0/24"
    node.metadata.annotations[NodeAnnotation.hostNetwork] = "192.0.2.2/24"
    node.metadata.annotations[NodeAnnotation.fixedPodRange] = reported
    let peer = NodeNetworkAgent.overlayNode(node.json, usesFixedRanges: usesFixedRanges)
    #expect(peer?.podRanges.description == routed)
  }
}
