import Foundation
import Testing

/// Runs all scenarios of a script in `Host`, and returns its output.
@discardableResult
func runHostScript(
  _ name: String, environment: [String: String] = [:],
  sourceLocation: SourceLocation = #_sourceLocation
) -> String {
  let script = FileManager.default.currentDirectoryPath + "/Tests/EndToEnd/Host/" + name
  let result = Shell(environment: environment).run([script], timeoutSeconds: 600)
  print(result.output)
  result.expect("All checks passed.", sourceLocation: sourceLocation)
  return result.output
}

extension Trait where Self == ConditionTrait {
  /// Enables a test if containers can run and `programs` are in PATH.
  static func needsRuntime(and programs: String...) -> Self {
    let names = ["root", "containerd", "runc", "nft", "ip", "kubectl"] + programs
    return .enabled(
      if: ClusterTests.hasRuntime && Shell().run(["which", "sh"] + programs).status == 0,
      "needs \(names.joined(separator: ", ")): run tools/test as root")
  }
}

@Suite(.serialized, .needsRuntime(and: "iptables", "python3", "busybox", "curl"))
struct MultiHostTests {
  /// One run serves both tests.
  private static let output: String = runHostScript("four-hosts")

  @Test func fourHostsFormAClusterAndSurviveTheLossOfTheirServers() throws {
    let gap = try #require(Self.output.firstMatch(of: /between writes: (\d+) ms/))
    // An election takes under a second. The bound allows for a busy machine, and still fails if
    // writes wait for their 5 s deadline or for a TCP timeout.
    #expect(try #require(Int(gap.1)) < 4_000)
  }

  @Test(.needsRuntime(and: "weed"))
  func aNewHostRestoresFromTheBucket() {
    #expect(Self.output.contains("a new host restores from the bucket"))
  }
}

@Suite(
  .serialized,
  .needsRuntime(and: "ip6tables", "python3", "busybox", "curl", "tcpdump", "wg", "wireguard-go"))
struct DualStackTests {
  @Test func bothFamiliesWorkAndAreEncryptedBetweenSubnets() {
    runHostScript(
      "dual-stack", environment: ["HOSTS_FAMILIES": "ipv4,ipv6", "NETWORK_ENCRYPTION": "wireguard"])
  }

  @Test func hostsWithOnlyIPv6FormACluster() {
    runHostScript(
      "dual-stack", environment: ["HOSTS_FAMILIES": "ipv6", "NETWORK_ENCRYPTION": "none"])
  }
}

@Suite struct IdentityTests {
  @Test(.needsRuntime(and: "busybox"))
  func noCloneOrReplacedMachineRunsAPod() { runHostScript("identity") }
}

@Suite struct ReplacedNetworkTests {
  @Test(.needsRuntime(and: "iptables", "busybox", "curl", "kube-proxy", "coredns"))
  func otherSoftwareReplacesAllFourNetworkServices() { runHostScript("replaced-network") }
}

@Suite struct MovingTests {
  @Test(
    .needsRuntime(
      and: "busybox", "curl", "helm", "etcd", "kube-apiserver", "kube-controller-manager",
      "kube-scheduler", "kube-proxy", "kubeadm", "kubelet"))
  func anUpstreamClusterMovesToTaffrailAndBack() { runHostScript("moving") }
}

@Suite struct WorkstationTests {
  @Test(.needsRuntime(and: "iptables", "python3", "busybox", "wg", "curl"))
  func localClustersWorkBehindAFirewallAndLeaveNoTrace() { runHostScript("workstation") }
}

@Suite struct NodeTests {
  @Test(
    .needsRuntime(and: "python3", "busybox", "curl", "openssl", "mkfs.ext4"),
    arguments: ["cloud-subnet", "disk-faults"])
  func nodesRecoverAndKeepTheirVolumes(script: String) { runHostScript(script) }

  @Test(.needsRuntime(and: "busybox", "crun", "openssl"))
  func nodeOptionsTakeEffect() { runHostScript("node-configuration") }

  @Test(.needsRuntime())
  func aHostKeepsItsPodsAndVolumesFromUpgradeToReset() { runHostScript("kubelet-directory") }

  @Test(.needsRuntime())
  func podsRunThroughOutagesRestartsAndAShutdown() { runHostScript("standalone-kubelet") }
}

@Suite struct PluginTests {
  @Test(
    .needsRuntime(and: "busybox", "losetup"),
    .enabled(if: PythonClients() != nil, "needs the Python clients that tools/test installs"))
  func volumesAndDevicesSurviveFaultsOfNodesKubeletsAndDrivers() throws {
    let script = FileManager.default.currentDirectoryPath + "/Tests/EndToEnd/Plugins/run.py"
    let result = Shell().run(
      [try #require(PythonClients()).python, "-B", script], timeoutSeconds: 1_200)
    print(result.output)
    result.expect("All checks passed.")
  }
}

@Suite(.needsRuntime(and: "python3", "curl"))
struct RecorderPodTests {
  @Test func theManifestRecordsItsClusterAndServesThePage() { runHostScript("recorder") }
}
