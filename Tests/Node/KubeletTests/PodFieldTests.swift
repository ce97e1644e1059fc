import ContainerRuntime
import JSONDocument
import KubernetesCore
import PodNetwork
import Testing

@testable import Kubelet

/// Pod fields whose rules come from upstream's kubelet.
struct PodFieldTests {
  private static func container(_ name: String, _ side: String = "limits", memory: String)
    -> JSONValue
  { ["name": .string(name), "resources": .object([side: ["memory": .string(memory)]])] }

  @Test(
    arguments: [
      (["/dir"], []), (["/dir", "/dir-x", "/other/dir"], []),
      (["/dir/a/b", "/dir", "/dir/a"], ["/dir/a:b", "/dir:a"]),
      (["/mnt/", "/mnt/x/./y", "/mnt/../etc"], ["/mnt/:x/y"]),
      (["/", "/etc/hosts"], ["/:etc/hosts"]), (["/dir", "/dir/../../dir/x"], ["/dir:x"]),
    ] as [([String], [String])])
  func nestedMountsBelongToTheNearestParent(paths: [String], expected: [String]) {
    #expect(MountPointStep.nested(paths).map { "\(paths[$0.parent]):\($0.path)" } == expected)
  }

  @Test(arguments: [("$(EMPTY)", "EMPTY"), ("a/$(Z)/$(EMPTY)/$(SET)", "EMPTY, Z"), ("$()", "")])
  func subPathVariablesNeedValues(expression: String, missing: String) {
    let error = #expect(throws: PodError.self) {
      try SubPath.path(
        of: ["subPathExpr": .string(expression)], variables: ["EMPTY": "", "SET": "x"])
    }
    #expect(error?.message == "missing value for \(missing)")
  }

  @Test func execProbesSeeOnlyLiteralVariables() throws {
    let env: JSONValue = [
      ["name": "A", "value": "1"], ["name": "B", "value": "$(A)"], ["name": "C", "valueFrom": [:]],
    ]
    let container = Sample.pod(["containers": [["name": "a", "env": env]]]).containers[0]
    #expect(
      try ProbeRunner.command(["$(A)", "$(B)", "$(C)", "$(D)", "$$(A)"], of: container)
        == ["1", "$(A)", "", "$(D)", "$(A)"])
  }

  @Test(
    arguments: [
      (["resources": ["limits": ["memory": "100Mi"]], "containers": [["name": "a"]]], 100),
      (
        [
          "initContainers": [container("i", memory: "64Mi")],
          "containers": [container("a", memory: "64Mi")],
        ], 64
      ),
      (["containers": [container("a", memory: "4Gi")]], 1024),
      (["containers": [container("a", memory: "64Mi"), container("b", memory: "0")]], 1024),
    ] as [(JSONValue, Int64)])
  func memoryVolumesHaveThePodsLimit(spec: JSONValue, mebibytes: Int64) {
    let plugin = EmptyDirPlugin(allocatableMemoryBytes: 1 << 30)
    #expect(plugin.memoryBytes(.init(), pod: Sample.pod(spec)) == mebibytes << 20)
  }

  @Test(
    arguments: [
      ("HugePages", ["2Mi"], 2 << 20), ("HugePages", ["2Mi", "1Gi"], nil), ("HugePages", [], nil),
      ("HugePages-1Gi", ["2Mi", "1Gi"], 1 << 30), ("HugePages-1Gi", ["2Mi"], nil),
      ("Tape", ["2Mi"], nil),
    ] as [(String, [String], Int64?)])
  func hugePageVolumesNeedOneRequestedSize(medium: String, sizes: [String], bytes: Int64?) {
    let requests = JSONValue.object(JSONObject(sizes.map { ("hugepages-\($0)", "2Gi") }))
    let pod = Sample.pod(["containers": [["name": "a", "resources": ["requests": requests]]]])
    #expect((try? EmptyDirPlugin.pageBytes(medium: medium, pod: pod)) == bytes)
  }

  @Test func everyPageSizeGetsALimit() {
    let pod = Sample.pod([
      "resources": ["limits": ["hugepages-1Gi": "1Gi", "hugepages-2Mi": "8Mi"]],
      "containers": [["name": "a", "resources": ["limits": ["hugepages-2Mi": "4Mi"]]]],
    ])
    let limits = ResourceStep.hugePageLimits(
      pod.containers[0], pod, pageSizes: [64 << 10, 2 << 20, 1 << 30])
    #expect(limits.map { "\($0.pageSize)=\($0.limit >> 20)" } == ["64KB=0", "2MB=4", "1GB=1024"])
  }

  @Test(arguments: [("", "5"), ("other", "7"), ("init", "9"), ("zero", "100")])
  func resourceFieldsNameTheirContainer(name: String, expected: String) throws {
    let pod = Sample.pod([
      "initContainers": [Self.container("init", memory: "9")],
      "containers": [Self.container("other", memory: "7"), Self.container("zero", memory: "0")],
    ])
    let value = try DownwardFields.resource(
      ["resource": "limits.memory", "containerName": .string(name)],
      container: Self.container("own", memory: "5"), pod: pod.view,
      allocatable: ["memory": Quantity(100)])
    #expect(value == expected)
  }

  @Test func oomScoresCountSidecarsAndPodRequests() {
    func scores(_ spec: JSONValue) -> [Int64] {
      let pod = Sample.pod(spec, status: ["qosClass": "Burstable"])
      return pod.allContainers.map { OOMScore.adjustment($0, pod, capacityBytes: 8_000) }
    }
    var sidecar = Self.container("s", "requests", memory: "500")
    sidecar["restartPolicy"] = "Always"
    let main = Self.container("a", "requests", memory: "1000")
    #expect(scores(["initContainers": [sidecar], "containers": [main]]) == [875, 875])
    let whole: JSONValue = ["requests": ["memory": "3000"]]
    #expect(scores(["resources": whole, "containers": [main, ["name": "b"]]]) == [750, 875])
    #expect(scores(["containers": [["name": "a"]]]) == [999])
    #expect(scores(["priorityClassName": "system-node-critical", "containers": [main]]) == [-997])
  }

  @Test(arguments: [("RestartContainer", PodResize.Change.restart), ("NotRequired", .none)])
  func aNewMemoryRequestFollowsTheResizePolicy(policy: String, change: PodResize.Change) {
    var json = Self.container("a", "requests", memory: "96")
    json["resizePolicy"] = [["resourceName": "memory", "restartPolicy": .string(policy)]]
    let container = Sample.pod(["containers": [json]]).containers[0]
    var instance = Sample.running("a", resources: ContainerResources(container))
    #expect(PodResize.change(container, instance) == .none)
    instance.memoryRequestBytes = 48
    #expect(PodResize.change(container, instance) == change)
  }

  @Test func resolverLimitsDropTheExcess() {
    var resolver = ResolverConfiguration()
    resolver.nameServers = (1...3).map { "192.0.2.\($0)" }
    resolver.searchDomains = (1...32).map { "d\($0)" }
    #expect(resolver.truncateToLimits().isEmpty)
    resolver.nameServers.append("192.0.2.4")
    resolver.searchDomains.append("d33")
    #expect(resolver.truncateToLimits().count == 2)
    #expect(resolver.nameServers.count == 3 && resolver.searchDomains.last == "d32")
    resolver.searchDomains = [254, 250].flatMap {
      Array(repeating: String(repeating: "a", count: $0), count: 9)
    }
    #expect(resolver.truncateToLimits().count == 1)
    #expect(resolver.searchDomains.map(\.count) == Array(repeating: 250, count: 8))
  }

  @Test(arguments: [
    (".12Z", ".120000000Z"), ("Z", ".000000000Z"), (".123456789+02:00", ".123456789+02:00"),
    ("-05:00", ".000000000-05:00"),
  ])
  func logTimestampsHaveNineDigits(written: String, shown: String) {
    var filter = ContainerLogFilter(timestamps: true)
    let output = filter.filter("2026-01-31T18:04:05\(written) stdout F x\n".utf8)
    #expect(String(decoding: output, as: UTF8.self) == "2026-01-31T18:04:05\(shown) x\n")
  }

  @Test func terminationMessagesShareALimit() {
    let message = String(repeating: "€", count: 1_300)
    #expect(TerminationMessage.share(of: message, containers: 3) == message)
    #expect(TerminationMessage.share(of: message, containers: 12).count == 341)
  }

  @Test(
    arguments: [
      ("net.core.somaxconn", [:], nil), ("kernel/msgmax", [:], nil),
      ("net.core.rmem_max", [:], "not allowlisted"),
      ("net.core.somaxconn", ["hostNetwork": true], "not allowed with host net enabled"),
      ("kernel.msgmax", ["hostIPC": true], "not allowed with host ipc enabled"),
    ] as [(String, JSONValue, String?)])
  func unsafeSysctlsNeedTheAllowlist(name: String, spec: JSONValue, cause: String?) {
    var spec = spec
    spec["securityContext"] = ["sysctls": [["name": .string(name)]]]
    let failure = SysctlAdmission(allowedUnsafe: ["net.core.somaxconn", "kernel.msg*"])
      .rejection(of: Sample.pod(spec), fit: NodeFit(node: [:], others: []))
    #expect(failure?.message == cause.map { "forbidden sysctl: \"\(name)\" \($0)" })
  }
}
