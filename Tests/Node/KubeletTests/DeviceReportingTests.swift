import ContainerRuntime
import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

/// The Node, the pod status and the container configuration that devices lead to.
@Suite struct DeviceReportingTests {
  private let resource: String = DeviceSample.resource
  private let start: ContinuousClock.Instant = .now

  private func node(capacity: String) -> CoreV1.Node {
    CoreV1.Node([
      "metadata": ["uid": "n", "annotations": [DeviceCapacity.annotation: .string(resource)]],
      "status": [
        "capacity": [resource: .string(capacity)], "allocatable": [resource: .string(capacity)],
      ],
    ])
  }

  private func counts(_ state: DevicePluginState) -> [Int]? {
    state.capacity.counts[resource].map { [$0.capacity, $0.allocatable] }
  }

  private func rejection(_ containers: String, _ state: DevicePluginState) -> String? {
    var node = node(capacity: "0")
    node.status.allocatable["pods"] = Quantity(10)
    return NodeFit(node: state.admissionView(of: node).json, others: [])
      .refusal(of: DeviceSample.pod(containers))?.reason
  }

  @Test func capacityAndAdmissionFollowThePlugin() {
    var state = DevicePluginState(now: start)
    state.adopt(node(capacity: "3"), now: start)
    #expect(counts(state) == [0, 0])
    #expect(rejection("a3", state) == nil, "pods wait for the plugin after a restart")
    state.listed(DeviceSample.devices(3, unhealthy: [1]), of: resource)
    #expect(counts(state) == [3, 2])
    #expect(rejection("a2", state) == nil, "the Node may lag behind the plugin")
    #expect(rejection("a3", state) == "OutOf\(resource)")
    state.markAbsent(resource, now: start)
    state.expire(now: start + .seconds(299), node: node(capacity: "3"), needed: [])
    #expect(counts(state) == [3, 0])

    let later = start + .seconds(300)
    for _ in 0..<2 { state.expire(now: later, node: node(capacity: "3"), needed: []) }
    #expect(counts(state) == [0, 0])
    #expect(rejection("a1", state) == "OutOf\(resource)")
    state.expire(now: later, node: node(capacity: "0"), needed: [resource])
    #expect(counts(state) == [0, 0], "a pod that waits must not start without its devices")
    state.expire(now: later, node: node(capacity: "0"), needed: [])
    state.adopt(node(capacity: "0"), now: later)
    #expect(counts(state) == nil)
  }

  @Test func theNodePatchLeavesOthersFieldsAlone() {
    var object = NodeObject(
      configuration: KubeletConfiguration(
        nodeName: "n", address: "192.0.2.1", kubeconfig: "", rootDirectory: "/",
        runtimeEndpoint: "", podRange: "", clusterPodRange: "", servingCertificate: "",
        servingKey: "", clientAuthority: ""), facts: .read(storagePath: "/"), runtimeVersion: "",
      now: .now)
    object.devices.counts[resource] = .init(capacity: 1_000, allocatable: 2)
    let patch = object.statusPatch(for: [
      "status": [
        "capacity": [resource: "3", "example.com/manual": "5"], "volumesInUse": ["a"],
        "volumesAttached": [["name": "a"]],
      ]
    ])
    #expect(patch.at("status", "capacity", resource) == "1k")
    #expect(patch.at("status", "allocatable", resource) == "2")
    #expect(patch.at("status", "allocatable", "example.com/manual") == "5")
    #expect(patch.at("status", "volumesInUse") == nil)
    #expect(patch.at("status", "volumesAttached") == nil)
    #expect(object.devices.isReported(by: CoreV1.Node(patch)))
    #expect(object.annotations["volumes.kubernetes.io/controller-managed-attach-detach"] == "true")
  }

  @Test func containerStatusesShowDeviceHealth() throws {
    var state = DevicePluginState(now: start)
    state.listed(DeviceSample.devices(2), of: resource)
    let pod = DeviceSample.pod("a2")
    let request = try #require(DeviceRequest.all(of: pod).first)
    _ = try state.ledger.reserve(request, for: "u")
    state.ledger.set(
      state.ledger.assignments(of: "u", granting: DeviceSample.grant, for: request), of: "u")
    func health() -> [String] {
      let builder = PodStatusBuilder(
        pod: pod, observed: Sample.observed(Sample.running("c0")),
        deviceHealth: state.health(of: "u"), hostAddresses: [], now: Sample.at(5))
      return CoreV1.PodStatus(builder.status()).containerStatuses
        .flatMap(\.allocatedResourcesStatus).flatMap(\.resources)
        .map { "\($0.resourceID) \($0.health)" }
    }
    state.listed(DeviceSample.devices(2, unhealthy: [1]), of: resource)
    #expect(health() == ["d0 Healthy", "d1 Unhealthy"])
    state.markAbsent(resource, now: start)
    #expect(health() == ["d0 Unknown", "d1 Unknown"])
  }

  @Test func editsYieldToTheContainersOwnSettings() {
    var edits = ContainerEdits(
      mounts: [
        .init(hostPath: "/a", containerPath: "/data", readOnly: false),
        .init(hostPath: "/var/lib/kubelet/plugins/x", containerPath: "/x", readOnly: true),
      ], devices: [.init(hostPath: "/dev/null", containerPath: "/dev/gpu", permissions: "rw")],
      annotations: ["own": "plugin", "cdi.k8s.io/x": "example.com/gpu=b"],
      cdiDevices: ["example.com/gpu=a"])
    #expect(edits.allCDIDevices == ["example.com/gpu=a", "example.com/gpu=b"])
    edits.merge(edits)
    var config = ContainerConfig()
    config.mounts = [Mount(host: "/volume", container: "/data")]
    config.annotations = ["own": "kubelet"]
    edits.apply(to: &config, paths: KubeletPaths(root: "/n", advertisedRoot: "/var/lib/kubelet"))
    #expect(
      config.mounts.map { "\($0.hostPath) \($0.readonly)" } == [
        "/volume false", "/n/plugins/x true",
      ])
    #expect(config.devices.map(\.containerPath) == ["/dev/gpu"])
    #expect(config.annotations == ["own": "kubelet", "cdi.k8s.io/x": "example.com/gpu=b"])
    #expect(config.cdiDevices.map(\.name) == ["example.com/gpu=a"])
  }

  @Test(arguments: [
    ("containerd", "1.6.20~ds1", "{}", "install containerd 1.7.2"),
    ("containerd", "v1.7.1", #"{"enableCDI":true}"#, "install containerd 1.7.2"),
    ("containerd", "1.7.24~ds1", #"{"enableCDI":false}"#, "set enable_cdi = true"),
    ("containerd", "1.7.24~ds1", #"{"enableCDI":true}"#, ""),
    ("containerd", "v2.1.0", "{}", ""), ("cri-o", "1.36.0", "", ""),
  ])
  func aRuntimeWithoutCDIIsNamed(name: String, version: String, config: String, advice: String) {
    let obstacle = CDISupport.obstacle(
      runtime: RuntimeVersion(name: name, version: version), configuration: config)
    #expect(advice.isEmpty ? obstacle == nil : obstacle?.contains(advice) == true)
  }
}
