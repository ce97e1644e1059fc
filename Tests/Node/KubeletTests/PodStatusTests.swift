import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

private func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1000) }

@Suite struct PodStatusTests {
  private let spec: JSONValue = [
    "restartPolicy": "Always", "containers": [["name": "main", "image": "busybox:1"]],
  ]

  private func builder(
    _ containers: [ObservedPod.Container], spec: JSONValue? = nil, status: JSONValue = [:]
  ) -> PodStatusBuilder {
    PodStatusBuilder(
      pod: PodSpecification([
        "metadata": ["name": "web", "namespace": "default", "uid": "u"],
        "spec": spec ?? self.spec, "status": status,
      ]),
      observed: ObservedPod(
        sandboxes: [
          .init(id: "s", isReady: true, attempt: 0, createdAt: at(0), addresses: ["10.0.0.2"])
        ], containers: containers), hostAddresses: ["172.29.0.11"], now: at(100))
  }

  private func container(
    _ state: ObservedPod.Container.State, attempt: Int = 0, exit: Int = 0
  ) -> ObservedPod.Container {
    .init(
      id: "c\(attempt)", name: "main", sandboxID: "s", attempt: attempt, state: state,
      image: "docker.io/library/busybox:1", imageID: "sha256:1", exitCode: exit,
      createdAt: at(10), startedAt: at(11), finishedAt: state == .exited ? at(20) : nil)
  }

  private func condition(_ status: JSONValue, _ type: String) -> JSONValue? {
    (status["conditions"]?.arrayValue ?? []).first { $0["type"]?.stringValue == type }
  }

  @Test func containersAreListedInUpstreamsOrder() {
    let spec: JSONValue = [
      "initContainers": [["name": "z", "restartPolicy": "Always"], ["name": "y"]],
      "containers": [["name": "b"], ["name": "a"]],
    ]
    let status = builder([], spec: spec).status()
    let view = CoreV1.PodStatus(status)
    #expect((view.initContainerStatuses + view.containerStatuses).map(\.name) == ["z", "y", "a", "b"])
    #expect(condition(status, "Ready")?["message"] == "containers with unready status: [z b a]")
  }

  @Test func beforeAnythingRuns() {
    let status = builder([]).status()
    #expect(status["phase"] == "Pending")
    #expect(
      status["containerStatuses"]?[0]?.at("state", "waiting", "reason") == "ContainerCreating")
    #expect(condition(status, "Ready")?["status"] == "False")
    #expect(
      condition(status, "Ready")?["message"] == "containers with unready status: [main]")
    #expect(condition(status, "Initialized")?["status"] == "True")
    #expect(status["startTime"] == "1970-01-01T00:01:40Z")
  }

  @Test func runningAndReady() {
    var builder = builder([container(.running)])
    builder.ready = ["main"]
    builder.started = ["main"]
    let status = builder.status()
    #expect(status["phase"] == "Running")
    #expect(status["podIP"] == "10.0.0.2")
    #expect(status["hostIP"] == "172.29.0.11")
    let main = status["containerStatuses"]?[0]
    #expect(main?["ready"] == true && main?["started"] == true)
    #expect(main?["containerID"] == "containerd://c0")
    #expect(main?.at("state", "running", "startedAt") == "1970-01-01T00:00:11Z")
    #expect(condition(status, "ContainersReady")?["status"] == "True")
  }

  @Test func crashLooping() {
    var builder = builder([container(.exited, attempt: 3, exit: 2)])
    builder.waiting = ["main": .init(reason: "CrashLoopBackOff", message: "back-off")]
    let status = builder.status()
    #expect(status["phase"] == "Running")
    let main = status["containerStatuses"]?[0]
    #expect(main?.at("state", "waiting", "reason") == "CrashLoopBackOff")
    #expect(main?.at("lastState", "terminated", "exitCode") == 2)
    #expect(main?.at("lastState", "terminated", "reason") == "Error")
    #expect(main?["restartCount"] == 3)
  }

  @Test(arguments: [(0, "Succeeded", "PodCompleted"), (1, "Failed", "PodFailed")])
  func ended(exit: Int, phase: String, reason: String) {
    var spec = spec
    spec["restartPolicy"] = "Never"
    let status = builder([container(.exited, exit: exit)], spec: spec).status()
    #expect(status["phase"]?.stringValue == phase)
    #expect(condition(status, "Ready")?["reason"]?.stringValue == reason)
  }

  @Test func anInitContainerThatFailed() {
    let spec: JSONValue = [
      "restartPolicy": "Never", "initContainers": [["name": "one"], ["name": "two"]],
      "containers": [["name": "main"]],
    ]
    let status = builder([Sample.exited("one", 0), Sample.exited("two", 1)], spec: spec).status()
    #expect(status["phase"] == "Failed")
    let initialized = condition(status, "Initialized")
    #expect(initialized?["status"] == "False")
    #expect(initialized?["reason"] == "ContainersNotInitialized")
    #expect(initialized?["message"] == "containers with incomplete status: [two]")
    #expect(status["containerStatuses"]?[0]?.at("state", "waiting", "reason") == "PodInitializing")
  }

  @Test func ephemeralContainersCountForNothing() {
    var spec = spec
    spec["ephemeralContainers"] = [["name": "debug", "image": "i"]]
    var builder = builder([container(.running), Sample.exited("debug", 1)], spec: spec)
    builder.ready = ["main"]
    builder.started = ["main"]
    let status = builder.status()
    #expect(status["phase"] == "Running")
    #expect(condition(status, "Ready")?["status"] == "True")
    let debug = status["ephemeralContainerStatuses"]?[0]
    #expect(debug?.at("state", "terminated", "exitCode") == 1)
    #expect(debug?["ready"] == false && debug?["started"] == nil)
  }

  @Test func aRefusedPodSaysWhyAndNoMore() {
    var builder = builder([])
    builder.observed = ObservedPod()
    builder.failure = PodFailure(reason: "OutOfcpu", message: "no room")
    let status = builder.status()
    #expect(status["phase"] == "Failed" && status["reason"] == "OutOfcpu")
    #expect(status["message"] == "no room" && status["containerStatuses"] == nil)
    #expect(status["conditions"] == nil && status["hostIP"] == nil)
    // What the scheduler wrote goes, what others did stays.
    let gate: JSONValue = ["type": "example.com/gate", "status": "True"]
    for others in [[], [gate]] {
      let scheduled: JSONValue = ["type": "PodScheduled", "status": "True"]
      builder.pod = Sample.pod(spec, status: ["conditions": .array([scheduled] + others)])
      #expect(builder.status()["conditions"] == .array(others))
    }
  }

  /// A pod that is deleted before its containers began, e.g. for want of an image.
  @Test func whatNeverBeganHasEndedWithoutATrace() {
    func status(_ initial: [JSONValue], _ containers: [ObservedPod.Container] = []) -> JSONValue {
      var builder = builder(containers)
      builder.pod = Sample.pod(
        ["initContainers": .array(initial), "containers": [["name": "main"]]],
        deletedAt: "2026-01-01T00:00:00Z")
      return builder.status()
    }
    func reason(_ status: JSONValue, _ list: String, _ index: Int = 0) -> JSONValue? {
      let state = status[list]?[index]?["state"]
      return state?.at("terminated", "reason") ?? state?.at("waiting", "reason")
    }
    let interrupted = status([["name": "a"], ["name": "b"]], [Sample.exited("a", 0)])
    #expect(interrupted["phase"] == "Failed")
    #expect(condition(interrupted, "Ready")?["reason"] == "ContainersNotReady")
    let plain = status([])
    #expect(plain["phase"] == "Failed")
    #expect(reason(plain, "containerStatuses") == "ContainerStatusUnknown")
    #expect(
      plain["containerStatuses"]?[0]?.at("state", "terminated", "exitCode") == 137)
    #expect(condition(plain, "Ready")?["reason"] == "ContainersNotReady")
    let early = status([["name": "one"], ["name": "two"]])
    #expect(reason(early, "initContainerStatuses") == "ContainerStatusUnknown")
    #expect(reason(early, "initContainerStatuses", 1) == "PodInitializing")
    #expect(reason(early, "containerStatuses") == "PodInitializing")
    let late = status([["name": "one"]], [Sample.exited("one", 0)])
    #expect(reason(late, "initContainerStatuses") == "Completed")
    #expect(reason(late, "containerStatuses") == "ContainerStatusUnknown")
  }

  @Test func aStoppedSidecarLeavesThePodInitialized() {
    var builder = builder([Sample.exited("side", 0)])
    builder.pod = Sample.pod(
      [
        "initContainers": [["name": "side", "restartPolicy": "Always"]],
        "containers": [["name": "main"]],
      ], status: ["conditions": [["type": "Initialized", "status": "True"]]],
      deletedAt: "2026-01-01T00:00:00Z")
    let status = builder.status()
    #expect(condition(status, "Initialized")?["status"] == "True")
    #expect(status["containerStatuses"]?[0]?.at("state", "terminated", "exitCode") == 137)
  }

  @Test func whatCouldNotStartSaysSo() {
    var last = container(.exited, exit: 128)
    last.startedAt = nil
    last.reason = "StartError"
    let state = builder([last]).status()["containerStatuses"]?[0]?.at("state", "terminated")
    #expect(state?["reason"] == "StartError" && state?["startedAt"] == "1970-01-01T00:00:00Z")
  }

  @Test func volumesOfAContainerAreListed() {
    var spec = spec
    spec["containers"] = [
      [
        "name": "main",
        "volumeMounts": [
          ["name": "a", "mountPath": "/a"], ["name": "b", "mountPath": "/b", "readOnly": true],
        ],
      ]
    ]
    #expect(
      builder([], spec: spec).status()["containerStatuses"]?[0]?["volumeMounts"] == [
        ["name": "a", "mountPath": "/a"],
        ["name": "b", "mountPath": "/b", "readOnly": true, "recursiveReadOnly": "Disabled"],
      ])
  }

  @Test(
    arguments: [
      (nil, "corresponding condition of pod readiness gate \"x.y/z\" does not exist."),
      ("False", "the status of pod readiness gate \"x.y/z\" is not \"True\", but False"),
      ("True", nil),
    ] as [(String?, String?)])
  func readinessGates(value: String?, message: String?) {
    var spec = spec
    spec["readinessGates"] = [["conditionType": "x.y/z"]]
    let conditions = value.map { [["type": "x.y/z", "status": .string($0)]] as JSONValue } ?? []
    var builder = builder(
      [container(.running)], spec: spec, status: ["conditions": conditions])
    builder.ready = ["main"]
    builder.started = ["main"]
    let ready = condition(builder.status(), "Ready")
    #expect(ready?["status"] == (message == nil ? "True" : "False"))
    #expect(ready?["message"]?.stringValue == message)
    #expect(ready?["reason"]?.stringValue == (message == nil ? nil : "ReadinessGatesNotReady"))
  }

  @Test func theLastEndIsRemembered() {
    let old: JSONValue = [
      "containerStatuses": [
        [
          "name": "main", "restartCount": 1, "state": ["terminated": ["exitCode": 7]],
          "lastState": ["terminated": ["exitCode": 6]],
        ]
      ]
    ]
    for (attempt, exit) in [(2, 7), (1, 6)] {
      let status = builder([container(.running, attempt: attempt)], status: old).status()
      let last = status["containerStatuses"]?[0]?.at("lastState", "terminated", "exitCode")
      #expect(last == JSONValue(exit))
    }
  }

  @Test func timesOfConditionsStayWhileTheyHold() {
    let first = builder([container(.running)]).status()
    var later = builder([container(.running)], status: first)
    later.now = at(500)
    #expect(later.status() == first)
  }

  @Test func whatOthersWroteStays() {
    let old: JSONValue = [
      "qosClass": "Burstable", "conditions": [["type": "example.com/gate", "status": "True"]],
    ]
    let status = builder([container(.running)], status: old).status()
    #expect(status["qosClass"] == "Burstable")
    #expect(condition(status, "example.com/gate")?["status"] == "True")
  }

  /// Nobody is told that a pod is unready while a container makes room for its successor, unless
  /// that is long in coming.
  @Test func aReplacedContainerHasAMomentForItsSuccessor() {
    var old = container(.exited, exit: 2)
    old.isReplaced = true
    var builder = builder([old])
    builder.now = at(20)
    #expect(builder.settlesAt == at(21))
    builder.waiting = ["main": .init(reason: "ErrImagePull")]
    #expect(builder.settlesAt == nil, "it can't come")
    builder.waiting = [:]
    builder.now = at(21)
    #expect(builder.settlesAt == nil, "it has taken too long")

    builder.now = at(20)
    builder.observed.containers.append(container(.running, attempt: 1))
    #expect(builder.settlesAt == nil, "it is there")
    builder.observed.containers = [container(.exited, exit: 2)]
    #expect(builder.settlesAt == nil, "it ended by itself")
  }
}

@Suite struct ContainerEnvironmentTests {
  private func environment(_ services: [JSONValue] = []) -> ContainerEnvironment {
    ContainerEnvironment(
      pod: CoreV1.Pod([
        "metadata": [
          "name": "web", "namespace": "default", "uid": "u", "labels": ["app": "x"],
        ], "spec": ["nodeName": "worker-1"],
      ]), hostAddresses: ["172.29.0.11"], podAddresses: ["10.0.0.2"],
      allocatable: ["cpu": Quantity(2)], configMaps: ["conf": ["data": ["k": "v", "l": "w"]]],
      secrets: ["sec": ["data": ["p": "czNjcmV0"]]], services: services)
  }

  private func values(_ container: JSONValue, services: [JSONValue] = []) throws -> [String: String]
  {
    var result: [String: String] = [:]
    for variable in try environment(services).variables(of: container) {
      result[variable.name] = variable.value
    }
    return result
  }

  @Test func takesValuesFromEverywhere() throws {
    let values = try values([
      "envFrom": [["configMapRef": ["name": "conf"], "prefix": "C_"]],
      "resources": ["requests": ["memory": "64Mi"]],
      "env": [
        ["name": "A", "value": "a"], ["name": "B", "value": "$(A)-$(C_k)-$(NONE)-$$(A)"],
        ["name": "K", "valueFrom": ["configMapKeyRef": ["name": "conf", "key": "k"]]],
        ["name": "S", "valueFrom": ["secretKeyRef": ["name": "sec", "key": "p"]]],
        ["name": "IP", "valueFrom": ["fieldRef": ["fieldPath": "status.podIP"]]],
        ["name": "L", "valueFrom": ["fieldRef": ["fieldPath": "metadata.labels['app']"]]],
        ["name": "CPU", "valueFrom": ["resourceFieldRef": ["resource": "limits.cpu"]]],
        [
          "name": "MEM",
          "valueFrom": ["resourceFieldRef": ["resource": "requests.memory", "divisor": "1Mi"]],
        ],
        [
          "name": "O",
          "valueFrom": ["configMapKeyRef": ["name": "no", "key": "k", "optional": true]],
        ],
      ],
    ])
    #expect(
      values == [
        "C_k": "v", "C_l": "w", "A": "a", "B": "a-v-$(NONE)-$(A)", "K": "v", "S": "s3cret",
        "IP": "10.0.0.2", "L": "x", "CPU": "2", "MEM": "64",
      ])
  }

  @Test func takesValuesFromFilesOfOtherContainers() throws {
    var environment = environment()
    environment.files[.init(["volumeName": "v", "path": "e"])] = "A='1'\nB=''\n"
    func value(_ path: String, _ key: String, optional: Bool = false) throws -> String? {
      try environment.variables(of: [
        "env": [
          [
            "name": "X",
            "valueFrom": [
              "fileKeyRef": [
                "volumeName": "v", "path": .string(path), "key": .string(key),
                "optional": .bool(optional),
              ]
            ],
          ]
        ]
      ]).first { $0.name == "X" }?.value
    }
    #expect(try value("e", "A") == "1")
    #expect(try value("e", "B", optional: true) == nil)
    #expect(try value("e", "C", optional: true) == nil)
    #expect(try value("none", "A", optional: true) == nil)
    for (path, key) in [("e", "B"), ("e", "C"), ("none", "A")] {
      #expect(throws: PodError.self) { try value(path, key) }
    }
  }

  @Test func namesWhatIsMissing() {
    #expect {
      try values([
        "env": [["name": "K", "valueFrom": ["configMapKeyRef": ["name": "no", "key": "k"]]]]
      ])
    } throws: {
      ($0 as? PodError)?.message == "configmap \"no\" not found"
    }
  }

  @Test func servicesOfTheNamespaceAndTheAPI() throws {
    func service(_ namespace: String, _ name: String, _ address: String) -> JSONValue {
      [
        "metadata": ["namespace": .string(namespace), "name": .string(name)],
        "spec": [
          "clusterIP": .string(address),
          "ports": [["port": 80, "name": "http", "protocol": "TCP"]],
        ],
      ]
    }
    let values = try values(
      [:],
      services: [
        service("default", "my-web", "10.96.0.9"), service("other", "far", "10.96.0.8"),
        service("default", "headless", "None"),
      ])
    #expect(values["MY_WEB_SERVICE_HOST"] == "10.96.0.9")
    #expect(values["MY_WEB_SERVICE_PORT_HTTP"] == "80")
    #expect(values["MY_WEB_PORT_80_TCP"] == "tcp://10.96.0.9:80")
    #expect(values.keys.allSatisfy { $0.hasPrefix("MY_WEB_") })
  }

  @Test(arguments: [("$", "$"), ("$$", "$"), ("$(A", "$(A"), ("a$(A)$(A)", "a11"), ("$A", "$A")])
  func expansion(text: String, expected: String) throws {
    #expect(try VariableExpansion.expand(text, ["A": "1"]) == expected)
  }

  /// Each value is twice the one before: the last would fill the machine's memory.
  @Test func valuesDoNotGrowWithoutBound() {
    let doubling = (1...35).map { number -> JSONValue in
      let last = "$(V\(number - 1))"
      return ["name": .string("V\(number)"), "value": .string(last + last)]
    }
    let first: JSONValue = ["name": "V0", "value": "x"]
    #expect(throws: PodError.self) { try values(["env": .array([first] + doubling)]) }
    let long = String(repeating: "x", count: 1 << 20)
    #expect(throws: PodError.self) {
      try VariableExpansion.expand(String(repeating: "$(A)", count: 1 << 20), ["A": long])
    }
    #expect(throws: PodError.self) {
      try VariableExpansion.expand(["$(A)", "$(A)", "$(A)"], ["A": long])
    }
  }

  @Test func referencesWithoutAnEndAreText() throws {
    let text = String(repeating: "$(", count: 100_000)
    #expect(try VariableExpansion.expand(text, [:]) == text)
  }
}

@Suite struct VolumeWriterTests {
  @Test func replacesFilesTogether() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    try VolumeWriter.write(
      [
        .init(path: "a", contents: Array("1".utf8), mode: 0o600),
        .init(path: "sub/b", contents: Array("2".utf8), mode: 0o644),
      ], to: folder)
    #expect(TestFolder.text("\(folder)/a") == "1")
    #expect(TestFolder.text("\(folder)/sub/b") == "2")
    try VolumeWriter.write([.init(path: "a", contents: Array("3".utf8), mode: 0o644)], to: folder)
    #expect(TestFolder.text("\(folder)/a") == "3")
    #expect(TestFolder.text("\(folder)/sub/b") == nil)
  }

  @Test(arguments: ["../x", "/x", "a/../../x", ""])
  func refusesToLeaveItsFolder(path: String) {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    #expect(throws: PodError.self) {
      try VolumeWriter.write([.init(path: path, contents: [], mode: 0o644)], to: folder)
    }
  }
}
