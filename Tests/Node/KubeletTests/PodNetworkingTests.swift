import ClusterConfiguration
import JSONDocument
import KubernetesCore
import KubernetesSchema
import Testing

@testable import Kubelet

/// Pods with two IP families, and pods on a network that a CNI plugin of the user's provides.
@Suite struct PodNetworkingTests {
  private static let host: [String] = ["2001:db8::1", "192.0.2.1"]
  private static let own: [String] = ["fd00::2", "10.0.0.2"]

  @Test(arguments: [true, false])
  func theStatusListsBothFamiliesInOrder(hostNetwork: Bool) throws {
    let pod = Sample.pod(["hostNetwork": .bool(hostNetwork), "containers": [["name": "c"]]])
    var sandbox = Sample.sandbox("s")
    sandbox.addresses = hostNetwork ? [] : Self.own
    let status = PodStatusBuilder(
      pod: pod, observed: ObservedPod(sandboxes: [sandbox]), hostAddresses: Self.host,
      now: Sample.at(1)
    ).status()
    // One address stays from the pod's previous sandbox, and must not come first.
    let old: JSONValue = ["podIPs": [["ip": "fd00::9"], ["ip": "10.0.0.2"]]]
    let patched = CoreV1.Pod(
      try StrategicMergePatch.apply(
        ["status": StatusPatch.make(from: old, to: status)], to: ["status": old],
        typeName: "io.k8s.api.core.v1.Pod")
    ).status
    let expected = hostNetwork ? Self.host : Self.own
    #expect(patched.podIP == expected[0] && patched.podIPs.map(\.ip) == expected)
    #expect(patched.hostIP == Self.host[0] && patched.hostIPs.map(\.ip) == Self.host)
  }

  @Test func theEnvironmentHasBothFamilies() throws {
    let service: JSONValue = [
      "metadata": ["name": "kubernetes", "namespace": "default"],
      "spec": ["clusterIP": "fd01::1", "ports": [["port": 443]]],
    ]
    let fields = ["podIP", "podIPs", "hostIP", "hostIPs"].map { name -> JSONValue in
      ["name": .string(name), "valueFrom": ["fieldRef": ["fieldPath": .string("status.\(name)")]]]
    }
    let variables = try ContainerEnvironment(
      pod: CoreV1.Pod(), hostAddresses: Self.host, podAddresses: Self.own, allocatable: [:],
      configMaps: [:], secrets: [:], services: [service]
    ).variables(of: ["env": .array(fields)]).map { "\($0.name)=\($0.value)" }
    for expected in [
      "podIP=fd00::2", "podIPs=fd00::2,10.0.0.2", "hostIP=2001:db8::1",
      "hostIPs=2001:db8::1,192.0.2.1", "KUBERNETES_SERVICE_HOST=fd01::1",
      "KUBERNETES_PORT=tcp://[fd01::1]:443", "KUBERNETES_PORT_443_TCP_ADDR=fd01::1",
    ] {
      #expect(variables.contains(expected))
    }
  }

  @Test func theHostsFileHasALinePerAddress() {
    let pod = CoreV1.Pod(["metadata": ["name": "web"]])
    let text = HostsFile.text(
      pod, names: PodHostname(pod, configuration: Sample.configuration), addresses: Self.own,
      machine: "")
    #expect(text.hasSuffix("\tip6-allrouters\nfd00::2\tweb\n10.0.0.2\tweb\n"))
  }

  @Test(arguments: [
    ("", "100.64.0.1"), ("::1", "2001:2::1"), ("::1,127.0.0.1", "2001:2::1,100.64.0.1"),
  ])
  func hollowPodsHaveTheFamiliesOfTheirNode(hostIP: String, expected: String) {
    let pod = Sample.pod(["containers": [["name": "c"]]]).view
    var status = HollowPodStatus(pod, now: Sample.at(0))
    status.run(hostIP: hostIP) { HollowAddresses().take(hostIP: hostIP) }
    #expect(CoreV1.PodStatus(status.json).podIPs.map(\.ip).joined(separator: ",") == expected)
  }

  @Test(arguments: [
    ("10.0.0.0/24,fd00::/64", false, false, false), ("10.0.0.0/24,fd01::/64", false, false, true),
    ("10.0.0.0/24,fd00::/64", true, false, true), ("", false, false, true),
    ("", true, false, false), ("", false, true, false),
  ])
  func aSandboxOfAnotherNetworkIsRecreated(
    ranges: String, isExternal: Bool, hostNetwork: Bool, isStale: Bool
  ) {
    let pod = Sample.pod(["hostNetwork": .bool(hostNetwork), "containers": [["name": "c"]]])
    let node = SandboxAddresses(nodeAddress: "192.0.2.1", podRanges: IPRanges(parsing: ranges))
    let mismatch = node.mismatch(
      of: pod, addresses: Self.own, createdOn: "192.0.2.1", hasExternalNetwork: isExternal)
    #expect((mismatch != nil) == isStale)
  }

  @Test(arguments: [(true, false, true), (true, true, false), (false, false, false)])
  func onlyAnotherPluginGetsTheHostPorts(isDisabled: Bool, hostNetwork: Bool, maps: Bool) {
    let ports: JSONValue = [
      ["containerPort": 80], ["containerPort": 81, "hostPort": 8081],
      ["containerPort": 53, "hostPort": 5353, "protocol": "UDP", "hostIP": "::1"],
    ]
    let pod = Sample.pod([
      "hostNetwork": .bool(hostNetwork), "containers": [["name": "c", "ports": ports]],
    ])
    var configuration = Sample.configuration
    configuration.settings.network.disabled = isDisabled ? [.network] : []
    let sandbox = ContainerSettings.sandbox(pod, attempt: 0, configuration: configuration)
    #expect(
      sandbox.portMappings.map { "\($0.protocol) \($0.hostIp) \($0.hostPort) \($0.containerPort)" }
        == (maps ? ["tcp  8081 81", "udp ::1 5353 53"] : []))
    #expect((sandbox.annotations[SandboxAddresses.networkAnnotation] != nil) == isDisabled)
  }

  @Test func waitingForThePluginDoesNotBackOff() {
    let pod = Sample.pod(["containers": [["name": "c"]]])
    var failures = StartFailures()
    for _ in 0..<10 {
      _ = failures.record(
        PodError("NetworkNotReady", "network is not ready"), of: StartFailures.sandbox,
        now: Sample.at(0))
    }
    var plan = PodWorker().plan(pod: pod, observed: ObservedPod(), intent: .run, now: Sample.at(1))
    _ = failures.explain(&plan, PodSnapshot(pod: pod, now: Sample.at(1)))
    #expect(plan.steps == [.createSandbox(attempt: 0)])
  }
}
