import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct ResourceClaimPlannerTests {
  @Test func podsGetTheClaimsThatTheyHaveTemplatesFor() throws {
    var pod: JSONValue = [
      "metadata": ["name": "p", "namespace": "n", "uid": "u"],
      "spec": [
        "resourceClaims": [
          ["name": "shared", "resourceClaimName": "c"],
          ["name": "gpu", "resourceClaimTemplateName": "t"],
        ]
      ],
    ]
    let entry = try #require(ResourceClaimPlanner.missing(pod).first)
    #expect(entry == .init(name: "gpu", template: "t"))
    let template: JSONValue = [
      "spec": [
        "metadata": ["labels": ["a": "b"], "annotations": ["c": "d"]], "spec": ["devices": [:]],
      ]
    ]
    let claim = ResourceClaimPlanner.claim(for: pod, entry, template: template)
    #expect(claim.meta.generateName == "p-gpu-" && claim.meta.controller?.uid == "u")
    #expect(claim.meta.labels.dictionary == ["a": "b"])
    #expect(
      claim.meta.annotations.dictionary == ["c": "d", "resource.kubernetes.io/pod-claim-name": "gpu"])
    pod.set(
      [["name": "gpu", "resourceClaimName": "p-gpu-x"]], at: "status", "resourceClaimStatuses")
    #expect(ResourceClaimPlanner.missing(pod).isEmpty)
  }

  @Test(arguments: [(1, 1, "p-c-"), (53, 40, "31p-24c"), (1, 60, "1p-54c")])
  func longNamesKeepBothParts(pod: Int, entry: Int, expected: String) {
    let pod: JSONValue = ["metadata": ["name": .string(String(repeating: "p", count: pod))]]
    let name = ResourceClaimPlanner.claim(
      for: pod, .init(name: String(repeating: "c", count: entry), template: "t"), template: [:]
    ).meta.generateName
    let parts = name.split(separator: "-").map { "\($0.count)\($0.prefix(1))" }
    #expect((name.count < 10 ? name : parts.joined(separator: "-")) == expected)
  }

  struct Case: Sendable {
    var users: [String] = []
    var isAllocated = true
    var owner: String?
    var isDeleted = false
    var hasFinalizer = true
    var expected: ResourceClaimPlanner.Step?
  }

  /// Pods whose names begin with `gone` are through.
  @Test(arguments: [
    Case(users: ["a"]),
    Case(
      users: ["a", "gone"],
      expected: .setStatus(["allocation": [:], "reservedFor": [["resource": "pods", "name": "a"]]])),
    Case(users: ["gone"], expected: .setStatus([:])),
    // One that was given devices in vain keeps them for the next.
    Case(),
    Case(isDeleted: true, expected: .setStatus([:])),
    // The scheduler may be about to give it devices.
    Case(isAllocated: false),
    Case(isAllocated: false, isDeleted: true, expected: .release),
    Case(isAllocated: false, owner: "a", hasFinalizer: false),
    Case(isAllocated: false, owner: "gone", hasFinalizer: false, expected: .delete),
  ]) func claimsAreSettled(example: Case) {
    var claim: JSONValue = ["metadata": ["name": "c", "namespace": "n"], "status": [:]]
    if example.isAllocated { claim.set([:], at: "status", "allocation") }
    if !example.users.isEmpty {
      claim.set(
        .array(example.users.map { ["resource": "pods", "name": .string($0)] }), at: "status",
        "reservedFor")
    }
    if example.hasFinalizer {
      claim.set([.string(DeviceClaims.finalizer)], at: "metadata", "finalizers")
    }
    if let owner = example.owner {
      claim.set(
        [["apiVersion": "v1", "kind": "Pod", "name": .string(owner), "controller": true]],
        at: "metadata", "ownerReferences")
    }
    if example.isDeleted { claim.set("t", at: "metadata", "deletionTimestamp") }
    let step = ResourceClaimPlanner.step(claim) { name, _ in !name.hasPrefix("gone") }
    #expect(step == example.expected)
  }
}
