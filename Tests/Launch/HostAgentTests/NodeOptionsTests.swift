import ChildProcesses
import ClusterConfiguration
import Foundation
import KubernetesCore
import NodeSettings
import Supervision
import TestSupport
import Testing

@testable import HostAgent

struct NodeOptionsTests {
  private let host: HostConfiguration = .init(name: "one", address: "192.0.2.1", serverID: 1)
  private let machine: Machine = Machine(name: "one", addresses: [], routes: [])

  /// Writes the files of `host` and returns it as `taffrail run` loads it.
  private func configured(_ host: HostConfiguration, in home: TaffrailHome) throws -> ConfiguredHost
  {
    let view = ClusterView(settings: "clusterDomain: corp.example", servers: [])
    let directory = try HostDirectory(locking: home)
    _ = try directory.beginSetup()
    try ClusterPKI.ensure(configuration: HostFiles(host: host, view: view, home: home), home: home)
    try directory.commit(
      host, view: .init(settings: view.settings, servers: view.servers(including: host)),
      clusterID: 1)
    return try ConfiguredHost(home: home)
  }

  @Test func theSpecHasTheHostsKeysAndTheFile() throws {
    let directory = try TemporaryDirectory()
    var options = try HostOptions().node
    options.kubeletConfig = directory.path + "/./kubelet.yaml"
    (options.nodeLabel, options.nodeTaint) = (["disk=fast"], ["a=b:NoSchedule"])
    let file = """
      apiVersion: kubelet.config.k8s.io/v1beta1
      kind: KubeletConfiguration
      maxPods: 17
      kubeReserved: {memory: 1Gi}
      systemReserved: {memory: 2Gi}
      shutdownGracePeriod: 45s
      cpuManagerPolicy: static
      """
    try AtomicFile.write(file, to: directory.path + "/kubelet.yaml", mode: 0o644)
    var host = try options.applied(to: host)
    #expect(host.node.kubeletConfig == directory.path + "/kubelet.yaml")
    #expect(try HostOptions().node.applied(to: host) == host)
    let notes = try options.notes(for: host, isRepeated: true).joined()
    #expect(notes.contains("cpuManagerPolicy"))

    host.node.systemReserved = "memory=3Gi"
    let plan = try #require(try configured(host, in: directory.home).nodePlan())
    let spec = try JSONDecoder().decode(NodeSpec.self, from: JSONEncoder().encode(plan.kubelet))
    #expect(spec == plan.kubelet && spec.cluster.settings.clusterDomain == "corp.example")
    #expect(spec.configurationFile == host.node.kubeletConfig)
    #expect(spec.labels == ["disk": "fast"] && spec.addedTaints == ["a=b:NoSchedule"])
    #expect(try spec.defaults.kubeReserved == ResourceReservation(parsing: "cpu=250m,memory=768Mi"))
    #expect(try spec.overrides.systemReserved == ResourceReservation(parsing: "memory=3Gi"))
    #expect(plan.kubeletProcess(executable: "t").shutdownTimeoutMilliseconds == 55_000)
    #expect(
      plan.containerdProcess(environment: ["https_proxy": "p"]).environment["NO_PROXY"]
        == "localhost,127.0.0.0/8,::1,10.244.0.0/16,10.96.0.0/16,.svc,.corp.example,192.0.2.1")
  }

  @Test func aRepeatedCommandRejectsTaintsThatItCannotApply() throws {
    let directory = try TemporaryDirectory()
    var (options, host) = (try HostOptions().node, host)
    host.node.nodeTaints = ["a=b:NoSchedule"]
    _ = try configured(host, in: directory.home)
    options.nodeTaint = ["c=d:NoSchedule"]
    try options.requireApplicable(in: directory.home)
    try AtomicFile.write("", to: directory.home.logFile("kubelet-one"), mode: 0o600)
    let error = #expect(throws: OperationError.self) {
      try options.requireApplicable(in: directory.home)
    }
    #expect(error?.description.contains("kubectl taint node one c=d:") == true)
    options.nodeTaint = ["a=b:NoSchedule"]
    try options.requireApplicable(in: directory.home)
  }

  @Test(
    arguments: [
      (["node-role.kubernetes.io/db="], nil, nil, true, "kubectl label"),
      (["a=b"], nil, nil, false, "runs no node"), ([], "/c.sock", nil, true, "unix:///"),
      ([], nil, "/etc/cni", true, "requires --container-runtime-endpoint"),
      ([], "unix:///c.sock", nil, true, "cannot change in place; repeat the command without"),
    ] as [([String], String?, String?, Bool, String)])
  func rejections(labels: [String], endpoint: String?, cni: String?, runsNode: Bool, reason: String)
    throws
  {
    var (options, host) = (try HostOptions(), host)
    host.runsNode = runsNode
    options.node.nodeLabel = labels
    (options.node.containerRuntimeEndpoint, options.node.cniConfDir) = (endpoint, cni)
    let error = #expect(throws: (any Error).self) {
      try options.updating(host, isServer: true, on: machine, families: [.ipv4])
    }
    #expect(String(describing: error).contains(reason))
  }

  @Test(
    arguments: [
      (["NO_PROXY": "a"], nil), (["HTTP_PROXY": ""], nil),
      (
        ["HTTP_PROXY": "p", "NO_PROXY": "a, .svc,", "no_proxy": "b"],
        "a,.svc,b,localhost,127.0.0.0/8,::1"
      ),
      (["https_proxy": "p", "no_proxy": "*"], "*"),
    ] as [([String: String], String?)])
  func proxyExemptions(environment: [String: String], expected: String?) {
    let overrides = ProxyEnvironment.overrides(of: environment, exempting: [".svc"])
    #expect(overrides["NO_PROXY"] == expected && overrides["no_proxy"] == expected)
  }
}
