import ContainerRuntime
import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

/// CRI fields that some runtimes depend on.
struct RuntimeMessageTests {
  private static let container: JSONValue = [
    "name": "c", "ports": [["containerPort": 80]],
    "resources": ["requests": ["cpu": "500m"], "limits": ["cpu": "1", "memory": "2Mi"]],
  ]
  private static let pod: PodSpecification = Sample.pod([
    "containers": [container], "overhead": ["cpu": "250m", "memory": "1Mi"],
    "securityContext": ["fsGroup": 9, "supplementalGroups": [5]],
    "terminationGracePeriodSeconds": 7,
  ])

  @Test func theSandboxHasAProfileGroupsAndResources() {
    let linux = ContainerSettings.sandbox(
      Self.pod, attempt: 0, configuration: Sample.configuration
    ).linux
    #expect(linux.securityContext.hasSeccomp)
    #expect(linux.securityContext.seccomp.profileType == .runtimeDefault)
    #expect(linux.securityContext.supplementalGroups == [9, 5])
    let amounts = [linux.resources, linux.overhead].map {
      [$0.cpuShares, $0.cpuQuota, $0.memoryLimitInBytes]
    }
    #expect(amounts == [[512, 100_000, 2_097_152], [256, 25_000, 1_048_576]])
  }

  @Test func aContainerHasUpstreamsAnnotations() {
    let annotations = ContainerSettings.container(
      Self.pod.containers[0], attempt: 2, pod: Self.pod, imageID: "i"
    ).annotations
    #expect(annotations["io.kubernetes.container.restartCount"] == "2")
    #expect(annotations["io.kubernetes.container.ports"] == #"[{"containerPort":80}]"#)
    #expect(annotations["io.kubernetes.container.preStopHandler"] == nil)
    #expect(annotations["io.kubernetes.pod.terminationGracePeriod"] == "7")
  }

  @Test(arguments: [true, false])
  func theImagesUserIsSentUnlessLeftToTheRuntime(isLeft: Bool) throws {
    var (image, context) = (Image(), LinuxContainerSecurityContext())
    image.uid.value = 1234
    try ContainerSecurity(
      pod: Self.pod.view, container: Self.container, image: image, seccompFolder: "",
      leavesUserToRuntime: isLeft
    ).complete(&context)
    #expect((context.hasRunAsUser ? context.runAsUser.value : nil) == (isLeft ? nil : 1234))
  }

  @Test(arguments: [("[]", true), (#"[{"name":"read"}]"#, true), (#"[{"names":["read"]}]"#, false)])
  func aProfileThatDockerWouldDropIsRecognized(rules: String, isDropped: Bool) {
    #expect(
      SecurityStep.lacksRules(seccompProfile: Array(#"{"syscalls":\#(rules)}"#.utf8)) == isDropped)
  }

  @Test func theAppArmorAnnotationApplies() {
    var pod = Self.pod.view
    pod.metadata.annotations["container.apparmor.security.beta.kubernetes.io/c"] = "localhost/p"
    let profile = ContainerSecurity.appArmorProfile(pod: pod, container: Self.container)
    #expect(profile == ["type": "Localhost", "localhostProfile": "p"])
  }

  @Test func theContainerIDNamesTheRuntime() {
    let observed = ObservedPod(containers: [Sample.running("c")], runtimeName: "docker")
    let builder = PodStatusBuilder(
      pod: Self.pod, observed: observed, hostAddresses: [], now: Sample.at(5))
    #expect(
      CoreV1.PodStatus(builder.status()).containerStatuses.first?.containerID == "docker://c-0")
    #expect(observed.containers[0].matches(containerID: "containerd://c-0"))
  }
}
