import ClusterConfiguration
import Foundation
import JSONDocument
import KubernetesCore
import Testing
import YAMLDocument

@testable import Kubelet
@testable import NodeSettings

final class KubeletConfigurationFileTests {
  private static let header: String =
    "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
  private let directory: String = TestFolder.folder()
  private let base: KubeletConfiguration = KubeletConfiguration(
    nodeName: "n", address: "192.0.2.1", kubeconfig: "/k", rootDirectory: "/r",
    runtimeEndpoint: "unix:///s", podRange: "", clusterPodRange: "10.1.0.0/16",
    servingCertificate: "/c", servingKey: "/key", clientAuthority: "/ca",
    resolverPath: "/etc/resolv.conf")

  init() throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
  }

  deinit { TestFolder.remove(directory) }

  private func file(bytes: Data) throws -> KubeletConfigurationFile {
    try bytes.write(to: URL(fileURLWithPath: "\(directory)/k.yaml"))
    return try KubeletConfigurationFile(path: "\(directory)/k.yaml")
  }

  private func configured(_ yaml: String) throws -> KubeletConfiguration {
    var configuration = base
    configuration.apply(try file(bytes: Data((Self.header + yaml).utf8)))
    return configuration
  }

  @Test(arguments: [
    ("maxPods", "250", "250"), ("maxPods", "0", "110"), ("maxPods", "null", "110"),
    (
      "allowedUnsafeSysctls", "[kernel.msg*, net/ipv4/conf/e.1/*]",
      #"["kernel.msg*","net.ipv4.conf.e/1.*"]"#
    ),
    ("resolvConf", "''", #""/dev/null""#), ("staticPodPath", "/m/../pods", #""/pods""#),
    ("kubeReserved", "{cpu: 1, pid: 5}", #"{"cpu":"1"}"#),
    ("systemReserved", "{memory: 1Gi}", #"{"memory":"1Gi"}"#),
    ("evictionHard", "{}", "{}"),
    ("evictionHard", "{nodefs.available: 5%}", #"{"nodefs.available":"5%"}"#),
    ("evictionMinimumReclaim", "{memory.available: 0Mi}", #"{"memory.available":"0"}"#),
    ("evictionMaxPodGracePeriod", "20", "20"),
    ("evictionPressureTransitionPeriod", "0s", #""5m0s""#),
    ("evictionPressureTransitionPeriod", "90s", #""1m30s""#),
    ("containerLogMaxSize", "1Mi", #""1Mi""#), ("containerLogMaxFiles", "2", "2"),
    ("containerLogMonitorInterval", "3s", #""3s""#), ("imageGCHighThresholdPercent", "100", "100"),
    ("imageGCLowThresholdPercent", "0", "0"), ("imageMinimumGCAge", "0s", #""2m0s""#),
    ("imageMaximumGCAge", "1h", #""1h0m0s""#), ("shutdownGracePeriod", "10m", #""10m0s""#),
  ])
  func configzShowsTheEffectiveValue(field: String, yaml: String, json: String) throws {
    #expect(try configured("\(field): \(yaml)").upstream[field] == YAMLReader.read(json.utf8).value)
  }

  @Test(arguments: [
    "maxPods: -1", "maxPods: '5'", "maxPods: 9999999999", "staticPodPath: [a]", "kubeReserved: 1",
    "allowedUnsafeSysctls: [vm.swappiness]", "allowedUnsafeSysctls: ['*']",
    "allowedUnsafeSysctls: [kernel.*]",
    "allowedUnsafeSysctls: [net.*.a]", "allowedUnsafeSysctls: [net/../vm/a]",
    "kubeReserved: {cpu: -1}",
    "evictionHard: {memory.available: 0}", "evictionHard: {memory.available: 101%}",
    "evictionSoft: {memory.available: 1Gi}", "evictionSoftGracePeriod: {memory.available: -1s}",
    "evictionMinimumReclaim: {memory.available: 0%}", "mergeDefaultEvictionSettings: 1",
    "containerLogMaxSize: 10MB", "containerLogMaxFiles: 1", "containerLogMonitorInterval: 2s",
    "imageGCHighThresholdPercent: 80", "imageGCLowThresholdPercent: -1", "imageMaximumGCAge: 2m",
    "imageMinimumGCAge: 5", "registerWithTaints: [{key: a}]",
    "registerWithTaints: [{key: a, effect: NoExecute}, {key: a, effect: NoExecute}]",
    "registerWithTaints: [{key: a=b, effect: NoExecute}]",
    "shutdownGracePeriod: 1ms", "shutdownGracePeriod: 601s", "shutdownGracePeriodCriticalPods: 5s",
    "shutdownGracePeriodByPodPriority: [{shutdownGracePeriodSeconds: 601}]",
    "shutdownGracePeriodByPodPriority: [{priority: 1}]\nshutdownGracePeriod: 1s",
  ])
  func anInvalidValueIsAnErrorThatNamesTheField(yaml: String) throws {
    let error = try #require(throws: KubeletSettingError.self) { try configured(yaml) }
    #expect(error.description.hasPrefix("\(directory)/k.yaml: "))
    #expect(error.description.contains(yaml.prefix { $0 != ":" }))
  }

  @Test(arguments: [
    ("cpuManagerPolicy: static", "cpuManagerPolicy is not"),
    ("clusterDomain: a", "cluster setting"),
    ("evictionHard: {pid.available: 5%}", "evictionHard.pid.available is not"),
    ("kubeReserved: {pid: 5}", "kubeReserved.pid is not"), ("maxPods: 1\nmaxPods: 2", "maxPods"),
    ("maxPods: 1\n---\nmaxPods: 2", "after the first YAML document"),
    ("providerID: !a b", "tag is ignored"),
  ])
  func anIgnoredSettingIsAWarning(yaml: String, expected: String) throws {
    #expect(try configured(yaml).file?.warnings.map { $0.contains(expected) } == [true])
  }

  @Test func readsUTF16WithCRLF() throws {
    let text = (Self.header + "maxPods: 7\n").replacing("\n", with: "\r\n")
    #expect(try file(bytes: #require(text.data(using: .utf16))).maximumPods == 7)
  }

  @Test func rejectsOtherFiles() {
    let large = Self.header + String(repeating: " ", count: DocumentFile.maximumBytes)
    for bytes in [
      Data(), Data([0xFF]), Data("kind: Pod".utf8), Data("a: [".utf8), Data(large.utf8),
    ] {
      #expect(throws: KubeletSettingError.self) { try self.file(bytes: bytes) }
    }
    for path in [directory, "\(directory)/missing"] {
      #expect(throws: KubeletSettingError.self) { try KubeletConfigurationFile(path: path) }
    }
  }

  @Test func pathsAreRelativeToTheFile() throws {
    #expect(try configured("staticPodPath: pods").staticPodPath == "\(directory)/pods")
  }

  @Test(
    arguments: [
      ("", [20, 10], false), ("shutdownGracePeriod: 0s", [], true),
      ("shutdownGracePeriod: 1m\nshutdownGracePeriodCriticalPods: 15s", [45, 15], true),
      (
        "shutdownGracePeriodByPodPriority: [{priority: 9, shutdownGracePeriodSeconds: 1}, {}]",
        [0, 1], true
      ),
    ] as [(String, [Int64], Bool)])
  func shutdownStages(yaml: String, seconds: [Int64], failsPods: Bool) throws {
    let policy = try configured(yaml).shutdown
    #expect(policy.stages.map(\.graceSeconds) == seconds)
    #expect(policy.failsPods == failsPods)
  }

  @Test func aPodStopsInTheLastStageAtOrBelowItsPriority() {
    let priorities: [Int64] = [-5, 0, 1_999_999_999, 2_000_000_000, 2_000_001_000]
    #expect(priorities.map(ShutdownPolicy.standard.stage) == [0, 0, 0, 1, 1])
  }

  @Test func theFileIsBetweenTheDefaultsAndTheOverridesOfASpec() throws {
    let merged = try configured(
      """
      maxPods: 5
      resolvConf: k.yaml
      kubeReserved: {cpu: 1}
      registerWithTaints: [{key: a, effect: NoSchedule}]
      evictionHard: {memory.available: 1Gi, imagefs.available: 0%}
      mergeDefaultEvictionSettings: true
      """)
    let amounts = [EvictionSignal.memory, .nodeFS, .imageFS].map {
      merged.evictionThresholds.amount($0, capacity: 1 << 40)
    }
    #expect(amounts == [1 << 30, 1 << 30, 0])
    var spec = NodeSpec()
    spec.configurationFile = "\(directory)/k.yaml"
    spec.defaults.kubeReserved = try ResourceReservation(parsing: "cpu=2")
    spec.defaults.systemReserved = spec.defaults.kubeReserved
    spec.addedTaints = ["a=new:NoSchedule", "b:NoExecute"]
    var configuration = try KubeletConfiguration(spec)
    #expect(configuration.maximumPods == 5 && configuration.resolverPath == spec.configurationFile)
    #expect(configuration.kubeReserved.amounts["cpu"]?.value == 1)
    #expect(configuration.systemReserved.amounts["cpu"]?.value == 2)
    #expect(configuration.taints.map { $0.key + $0.value } == ["anew", "b"])
    (spec.overrides.maximumPods, spec.overrides.taints) = (110, [])
    spec.overrides.evictionThresholds = EvictionThresholds()
    configuration = try KubeletConfiguration(spec)
    #expect(configuration.maximumPods == 110 && configuration.taints.isEmpty)
    #expect(configuration.evictionThresholds == EvictionThresholds())
  }

  @Test func theNodeHasTaintsAndHugePages() throws {
    for (pool, count) in [("hugepages-2048kB", "512\n"), ("hugepages-1048576kB", "0\n")] {
      try FileManager.default.createDirectory(
        atPath: "\(directory)/\(pool)", withIntermediateDirectories: true)
      try count.write(
        toFile: "\(directory)/\(pool)/nr_hugepages", atomically: false, encoding: .utf8)
    }
    let facts = MachineFacts(
      cpuCount: 1, memoryBytes: 4 << 30, storageBytes: 1 << 30, kernelVersion: "",
      operatingSystem: "",
      machineID: "", bootID: "", hugePages: MachineFacts.hugePages(in: directory))
    let configuration = try configured(
      "evictionHard: {}\nregisterWithTaints: [{key: a, effect: NoSchedule}]")
    let node = NodeObject.assumed(configuration: configuration, facts: facts)
    #expect(CoreV1.Node(node).spec.taints.map(\.key) == ["a"])
    #expect(node.at("status", "capacity", "hugepages-2Mi") == "1Gi")
    #expect(node.at("status", "allocatable", "hugepages-1Gi") == "0")
    #expect(node.at("status", "allocatable", "memory") == "3Gi")
  }
}
