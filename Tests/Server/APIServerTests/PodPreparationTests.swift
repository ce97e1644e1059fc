import JSONDocument
import KubernetesRules
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import Admission

/// What the server makes of pods, and of the pods of workloads.
@Suite struct PodPreparationTests {
  @Test(
    arguments: [
      (["containers": [["resources": [:]]]], "BestEffort"),
      (["containers": [["resources": ["requests": ["cpu": "0"]]]]], "BestEffort"),
      (["containers": [["resources": ["requests": ["cpu": "1"]]]]], "Burstable"),
      (["containers": [["resources": ["limits": ["cpu": "1", "memory": "1Gi"]]]]], "Guaranteed"),
      (
        [
          "containers": [
            ["resources": ["requests": ["cpu": "0"], "limits": ["cpu": "1", "memory": "1Gi"]]]
          ]
        ], "Burstable"
      ),
      // What a pod has as a whole decides.
      (
        [
          "resources": ["limits": ["cpu": "1", "memory": "1Gi"]],
          "containers": [["resources": ["requests": ["cpu": "1"]]]],
        ], "Guaranteed"
      ),
      (
        [
          "resources": ["requests": ["cpu": "1"]],
          "containers": [["resources": ["limits": ["cpu": "1", "memory": "1Gi"]]]],
        ], "Burstable"
      ),
    ] as [(JSONValue, String)])
  func qualityOfService(spec: JSONValue, class name: String) {
    #expect(QualityOfService.of(pod: ["spec": spec]) == name)
  }

  /// Older clients write the one address, newer ones all of them.
  @Test(
    arguments: [
      (["podIP": "1.1.1.1"], "1.1.1.1", ["1.1.1.1"]),
      (["podIPs": [["ip": "1.1.1.1"], ["ip": "::1"]]], "1.1.1.1", ["1.1.1.1", "::1"]),
      (["podIP": "1.1.1.1", "podIPs": [["ip": "1.1.1.2"]]], "1.1.1.1", ["1.1.1.1"]),
      (["phase": "Running"], nil, []),
    ] as [(JSONValue, String?, [String])])
  func addressesAgree(status: JSONValue, first: String?, all: [String]) throws {
    let pods = try #require(Catalogue.shared.resource(group: "", version: "v1", resource: "pods"))
    var pod: JSONValue = ["status": status]
    pods.strategy.prepareForUpdate(&pod, old: ["status": [:]], subresource: "status", pods)
    #expect(pod.at("status", "podIP")?.stringValue == first)
    let found = pod.at("status", "podIPs")?.arrayValue ?? []
    #expect(found.compactMap { $0["ip"]?.stringValue } == all)
  }

  /// What is left out is what it was by default, and no other template.
  @Test func templatesAreComparedWithTheirDefaults() throws {
    let sets = try #require(
      Catalogue.shared.resource(group: "apps", version: "v1", resource: "daemonsets"))
    func set(_ image: JSONValue) -> JSONValue {
      ["spec": ["template": ["spec": ["containers": [["name": "c", "image": image]]]]]]
    }
    var old = set("x")
    Defaulting.apply(to: &old, resource: sets)
    for (image, generation) in [("x", "1"), ("y", "2")] as [(JSONValue, JSONValue)] {
      var new = set(image)
      sets.strategy.prepareForUpdate(&new, old: old, subresource: "", sets)
      #expect(
        new.at("metadata", "annotations", "deprecated.daemonset.template.generation")
          == generation)
    }
  }

  // MARK: Through a server

  private static let jobs = "/apis/batch/v1/namespaces/default/jobs"

  private static func job(_ name: String, labels: JSONValue) -> JSONValue {
    [
      "apiVersion": "batch/v1", "kind": "Job", "metadata": ["name": .string(name)],
      "spec": [
        "template": [
          "metadata": ["labels": labels],
          "spec": ["restartPolicy": "Never", "containers": [["name": "c", "image": "x"]]],
        ]
      ],
    ]
  }

  @Test func jobsAreGivenTheLabelsThatTheyLack() async throws {
    try await TestServer.run { server in
      let made = try await server.admin.send(
        .POST, Self.jobs, Self.job("a", labels: ["job-name": "a", "own": "x"]))
      #expect(made.status == 201, "\(made.text)")
      let labels = made.json.at("spec", "template", "metadata", "labels")
      #expect(labels?["own"] == "x" && labels?["controller-uid"]?.stringValue == made.json.uid)
      // A label that would find the pods of another Job is refused, and not overruled.
      let refused = try await server.admin.send(
        .POST, Self.jobs, Self.job("b", labels: ["job-name": "a"]))
      #expect(refused.status == 422)
      #expect(refused.message.contains("spec.template.metadata.labels"), "\(refused.text)")
    }
  }

  @Test func profilesInAnnotationsBecomeFields() async throws {
    try await TestServer.run { server in
      let key = "container.apparmor.security.beta.kubernetes.io/c"
      let pod: JSONValue = [
        "apiVersion": "v1", "kind": "Pod",
        "metadata": ["name": "a", "annotations": [key: "localhost/strict"]],
        "spec": ["containers": [["name": "c", "image": "x"], ["name": "d", "image": "x"]]],
      ]
      let made = try await server.admin.send(.POST, "/api/v1/namespaces/default/pods", pod)
      #expect(made.status == 201, "\(made.text)")
      let containers = made.json.at("spec", "containers")
      #expect(
        containers?[0]?.at("securityContext", "appArmorProfile")
          == ["type": "Localhost", "localhostProfile": "strict"])
      #expect(containers?[1]?["securityContext"] == nil)
      #expect(made.headers["warning"].count == 1)
    }
  }
  // MARK: Eviction

  /// Healthy pods, of which two are needed, the budget's condition, and what of both is told.
  @Test(
    arguments: [
      (1, [:], "needs 2 healthy pods and has 1 currently"),
      (
        3, ["reason": "SyncFailed", "message": "m"],
        "does not allow evicting pods currently because it failed sync: m"
      ),
      (
        3, ["reason": "InsufficientPods", "message": "m"],
        "does not allow evicting pods currently (InsufficientPods): m"
      ),
      (3, ["reason": "InsufficientPods"], "does not allow evicting pods currently"),
    ] as [(Int64, JSONValue, String)])
  func whyABudgetAllowsNoDisruption(healthy: Int64, condition: JSONValue, reason: String) {
    var condition = condition
    condition["type"] = "DisruptionAllowed"
    condition["status"] = "False"
    let budget: JSONValue = [
      "metadata": ["name": "b"],
      "status": [
        "desiredHealthy": 2, "currentHealthy": .int(healthy), "conditions": [condition],
      ],
    ]
    #expect(Registry.reason(of: budget) == "The disruption budget b \(reason)")
  }

  // MARK: Resizing

  @Test(
    arguments: [
      (["status": ["allocatable": ["cpu": "200m", "memory": "1Gi"]]], nil),
      (
        ["status": ["allocatable": ["cpu": "120m", "memory": "1Gi"]]],
        "node didn't have enough allocatable resources: cpu, requested: 150, allocatable: 120"
      ),
      (
        ["metadata": ["name": "n", "labels": ["kubernetes.io/os": "windows"]]],
        "pod resize is only supported on linux nodes, node \"n\" is \"windows\""
      ),
    ] as [(JSONValue, String?)])
  func aPodGrowsAsFarAsItsNode(node: JSONValue, refusal: String?) {
    let pod: JSONValue = [
      "spec": ["containers": [["resources": ["requests": ["cpu": "150m"]]]]]
    ]
    #expect(PodResize.refusal(of: pod, on: node)?.message == refusal)
  }

  /// What of a pod is changed, and what its node must have declared for it.
  @Test(
    arguments: [
      (["containers": [["resources": ["requests": ["cpu": "2"]]]]], []),
      (
        ["resources": ["requests": ["cpu": "2"]]], ["InPlacePodLevelResourcesVerticalScaling"]
      ),
      (
        ["initContainers": [["resources": ["requests": ["cpu": "2"]]]]],
        ["InPlacePodVerticalScalingInitContainers"]
      ),
      (
        [
          "initContainers": [["restartPolicy": "Always", "resources": ["requests": ["cpu": "2"]]]]
        ], []
      ),
    ] as [(JSONValue, [String])])
  func whatANodeMustDeclare(change: JSONValue, features: [String]) {
    let old: JSONValue = [
      "spec": ["containers": [[:]], "initContainers": [["resources": [:]]]]
    ]
    let new = MergePatch.apply(["spec": change], to: old)
    #expect(PodResize.features(from: old, to: new) == features)
  }

  @Test func aNodeMustDeclareWhatAPodIsResizedBy() async throws {
    try await TestServer.run { server in
      let features: JSONValue = ["InPlacePodLevelResourcesVerticalScaling"]
      for (name, declared) in [("old", []), ("new", features)] as [(String, JSONValue)] {
        let node: JSONValue = [
          "apiVersion": "v1", "kind": "Node", "metadata": ["name": .string(name)],
          "status": [
            "allocatable": ["cpu": "8", "memory": "1Gi"], "declaredFeatures": declared,
          ],
        ]
        let created = try await server.admin.send(.POST, "/api/v1/nodes", node)
        #expect(created.status == 201, "\(created.text)")
        let resources: JSONValue = ["requests": ["cpu": "1"]]
        let pod: JSONValue = [
          "apiVersion": "v1", "kind": "Pod", "metadata": ["name": .string(name)],
          "spec": [
            "nodeName": .string(name), "resources": resources,
            "containers": [["name": "c", "image": "x"]],
          ],
        ]
        let made = try await server.admin.send(.POST, "/api/v1/namespaces/default/pods", pod)
        #expect(made.status == 201, "\(made.text)")
        var resized = made.json
        resized.set("2", at: "spec", "resources", "requests", "cpu")
        let answer = try await server.admin.send(
          .PUT, "/api/v1/namespaces/default/pods/\(name)/resize", resized)
        #expect(answer.status == (declared == [] ? 403 : 200), "\(answer.text)")
      }
    }
  }

  /// Containers in another order, or others, are passed on, so that validation refuses them.
  @Test(arguments: [["a", "b"], ["b", "a"], ["a"]])
  func aResizeTakesTheResourcesOfTheSameContainers(names: [String]) {
    func pod(_ names: [String], cpu: String, image: String) -> JSONValue {
      let containers = names.map { name -> JSONValue in
        [
          "name": .string(name), "image": .string(image),
          "resources": ["requests": ["cpu": .string(cpu)]],
        ]
      }
      return ["spec": ["containers": .array(containers)]]
    }
    let result = PodParts.replacing(
      "resize", of: pod(["a", "b"], cpu: "1", image: "old"),
      from: pod(names, cpu: "2", image: "new"))
    let list = result.at("spec", "containers")?.arrayValue ?? []
    #expect(list.map { $0["name"]?.stringValue } == names)
    #expect(list.allSatisfy { $0.at("resources", "requests", "cpu") == "2" })
    if names == ["a", "b"] { #expect(list.allSatisfy { $0["image"] == "old" }) }
  }
}
