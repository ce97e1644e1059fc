import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct PodResizeTests {
  private func resources(_ cpu: String, _ memory: String) -> JSONValue {
    let amounts: JSONValue = ["cpu": .string(cpu), "memory": .string(memory)]
    return ["requests": amounts, "limits": amounts]
  }

  @Test(
    arguments: [
      ([:], 2, 0, 0), (["requests": ["cpu": "20m"]], 20, 0, 0),
      (["limits": ["cpu": "1", "memory": "1Mi"]], 1024, 100_000, 1 << 20),
      (["requests": ["cpu": "1m"], "limits": ["cpu": "5m"]], 2, 1000, 0),
    ] as [(JSONValue, Int64, Int64, Int64)])
  func asTheKernelCounts(json: JSONValue, shares: Int64, quota: Int64, memory: Int64) {
    #expect(
      ContainerResources(json)
        == ContainerResources(
          cpuShares: shares, cpuQuotaMicroseconds: quota, memoryLimitBytes: memory))
  }

  @Test func tellsWhatAContainerIsHeldTo() {
    let wanted = resources("50m", "40Mi")
    #expect(ContainerResources(wanted).described(given: wanted) == wanted)
    // No cgroup holds what memory is asked for.
    let held: JSONValue = [
      "requests": ["cpu": "20m", "memory": "40Mi"], "limits": ["cpu": "20m", "memory": "30Mi"],
    ]
    #expect(ContainerResources(resources("20m", "30Mi")).described(given: wanted) == held)
    // 1m and 2m come to the same, and keep their text.
    let small: JSONValue = ["requests": ["cpu": "1m"]]
    #expect(ContainerResources(["requests": ["cpu": "2m"]]).described(given: small) == small)
  }

  @Test(arguments: [("cpu", PodResize.Change.restart), ("memory", .update)])
  func someContainersMustBeginAnew(resource: String, change: PodResize.Change) {
    let pod = Sample.pod([
      "containers": [
        [
          "name": "a", "resources": resources("50m", "30Mi"),
          "resizePolicy": [
            ["resourceName": .string(resource), "restartPolicy": "RestartContainer"]
          ],
        ]
      ]
    ])
    let instance = Sample.running("a", resources: ContainerResources(resources("20m", "30Mi")))
    #expect(PodResize.change(pod.containers[0], instance) == change)
    let steps = PodWorker().plan(
      pod: pod, observed: Sample.observed(instance), intent: .run, now: Sample.at(9)
    ).steps
    let kill = PodWorker.Step.kill(
      id: "a-0", container: "a", graceSeconds: 30,
      message: "Container a resize requires restart", isReplaced: true)
    #expect(steps == (change == .restart ? [.resize, kill] : [.resize]))
  }

  /// What shrinks makes room for what grows, and the pod is never less than its containers.
  @Test func theOrderOfChanges() {
    let pod = Sample.pod([
      "containers": [
        ["name": "grows", "resources": resources("40m", "50Mi")],
        ["name": "shrinks", "resources": resources("10m", "20Mi")],
      ]
    ])
    let old = ContainerResources(resources("20m", "30Mi"))
    let observed = Sample.observed(
      Sample.running("grows", resources: old), Sample.running("shrinks", resources: old))
    func held(_ shares: Int64, _ quota: Int64, _ mebibytes: Int64) -> ContainerResources {
      .init(cpuShares: shares, cpuQuotaMicroseconds: quota, memoryLimitBytes: mebibytes << 20)
    }
    let operations = PodResize.operations(pod, observed, current: held(61, 6000, 60))
    #expect(
      operations == [
        .pod(held(61, 6000, 70)),
        .container(id: "shrinks-0", held(20, 2000, 20)),
        .container(id: "grows-0", held(20, 2000, 50)),
        .container(id: "shrinks-0", held(10, 1000, 20)),
        .container(id: "grows-0", held(40, 4000, 50)),
        .pod(held(51, 5000, 70)),
      ])
  }

  @Test func aPodIsBoundedIfAllItsContainersAre() {
    func bounds(_ containers: JSONValue...) -> ContainerResources {
      ContainerResources(Sample.pod(["containers": .array(containers)]))
    }
    let bounded: JSONValue = ["name": "a", "resources": resources("1", "1Mi")]
    #expect(bounds(bounded).memoryLimitBytes == 1 << 20)
    #expect(bounds(bounded, ["name": "b"]) == ContainerResources(cpuShares: 1024))
  }

  @Test func whatWasGivenTakesThePlaceOfWhatIsAskedFor() {
    let pod = Sample.pod([
      "containers": [["name": "a", "resources": resources("2", "1Gi")], ["name": "b"]]
    ])
    let given = pod.giving(["a": resources("1", "1Gi")])
    #expect(given.containers[0].json["resources"] == resources("1", "1Gi"))
    #expect(given.resources == ["a": resources("1", "1Gi"), "b": [:]])
    #expect(pod.giving(pod.resources) == pod)
  }

  /// A pod may have resources as a whole, and be given others while it runs.
  @Test func thePodAsAWhole() {
    func pod(_ memory: String) -> PodSpecification {
      Sample.pod(["containers": [["name": "a"]], "resources": resources("1", memory)])
    }
    let new = pod("40Mi")
    let old = new.giving(pod("50Mi").resources)
    #expect(old.view.json.at("spec", "resources") == resources("1", "50Mi"))
    #expect(new.giving(["a": [:]]).view.json.at("spec", "resources") == nil)
    let held = ContainerResources(resources("1", "40Mi"))
    var observed = Sample.observed(Sample.running("a", resources: held))
    #expect(!PodResize.isPending(new, observed), "the pod's limits hold for its containers")
    observed.isCgroupOutdated = true
    let steps = PodWorker().plan(
      pod: new, observed: observed, intent: .run, now: Sample.at(9)
    ).steps
    #expect(steps == [.resize])
    #expect(
      PodResize.operations(new, observed, current: ContainerResources(old)) == [
        .pod(ContainerResources(new))
      ])
    #expect(
      PodResize.operations(old, observed, current: held) == [
        .pod(ContainerResources(old)),
        .container(id: "a-0", ContainerResources(resources("1", "50Mi"))),
      ])
  }

  /// Of its own, or else the pod's.
  @Test func whatAContainerIsHeldTo() {
    let limits: JSONValue = ["cpu": "100m", "memory": "50Mi"]
    let pod = Sample.pod([
      "resources": ["limits": limits],
      "containers": [
        ["name": "a"], ["name": "b", "resources": ["limits": ["memory": "20Mi", "cpu": "0"]]],
        ["name": "c", "resources": ["requests": ["cpu": "20m"]]],
      ],
    ])
    #expect(
      pod.containers.map { ContainerResources($0) } == [
        .init(cpuShares: 102, cpuQuotaMicroseconds: 10_000, memoryLimitBytes: 50 << 20),
        .init(cpuShares: 102, cpuQuotaMicroseconds: 10_000, memoryLimitBytes: 20 << 20),
        .init(cpuShares: 20, cpuQuotaMicroseconds: 10_000, memoryLimitBytes: 50 << 20),
      ])
  }

  /// Only of these is it asked whether they can be had.
  @Test func limitsOfMemoryThatBecomeLess() {
    let pod = Sample.pod([
      "containers": [
        ["name": "grows", "resources": resources("20m", "50Mi")],
        ["name": "shrinks", "resources": resources("20m", "10Mi")],
      ]
    ])
    let old = ContainerResources(resources("20m", "40Mi"))
    let observed = Sample.observed(
      Sample.running("grows", resources: old), Sample.running("shrinks", resources: old))
    var current = ContainerResources(resources("40m", "80Mi"))
    let container = PodResize.LoweredLimit(
      subject: "container \"shrinks\"", id: "shrinks-0", bytes: 10 << 20)
    let whole = PodResize.LoweredLimit(subject: "pod", id: "", bytes: 60 << 20)
    #expect(PodResize.loweredLimits(pod, observed, current: current) == [whole, container])
    current.memoryLimitBytes = 60 << 20
    #expect(PodResize.loweredLimits(pod, observed, current: current) == [container])
  }

  @Test func conditionsTellHowFarItIs() {
    var builder = PodStatusBuilder(
      pod: Sample.pod(["containers": [["name": "a"]]]),
      observed: Sample.observed(Sample.running("a")),
      hostAddresses: ["172.29.0.11"], now: Sample.at(100))
    builder.resize.pending = .init(reason: "Deferred", message: "no room", generation: 3)
    builder.resize.inProgress = .init(generation: 2, error: "too small")
    let status = builder.status()
    let pod = Sample.pod(["containers": [["name": "a"]]], status: status)
    #expect(ResizeStatus(pod.view) == builder.resize, "a new run of the agent takes it up")
    builder.pod = pod
    builder.resize = ResizeStatus()
    #expect(ResizeStatus(CoreV1.Pod(["status": builder.status()])) == ResizeStatus())
  }
}
