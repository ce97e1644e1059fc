import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

/// Volumes out of folders on nodes.
@Suite struct LocalPathPlannerTests {
  static let node: JSONValue = [
    "metadata": [
      "name": "w", "labels": ["kubernetes.io/hostname": "w"],
      "annotations": ["taffrail.dev/volumes-directory": "/v"],
    ]
  ]

  @Test func aFolderOnTheChosenNode() throws {
    let chosen = VolumePlannerTests.claim(annotations: ["volume.kubernetes.io/selected-node": "w"])
    func step(_ claim: JSONValue, _ node: JSONValue?) -> LocalPathPlanner.ClaimStep? {
      LocalPathPlanner.step(for: claim, storageClass: LocalPathPlanner.storageClass, node: node)
    }
    guard case .create(let volume) = step(chosen, Self.node) else {
      Issue.record("no volume")
      return
    }
    #expect(volume.at("spec", "local", "path") == "/v/pvc-u1")
    #expect(VolumeFacts(volume).isReachable(node: "w", labels: ["kubernetes.io/hostname": "w"]))
    #expect(!VolumeFacts(volume).isReachable(node: "x", labels: ["kubernetes.io/hostname": "x"]))
    #expect(VolumeFacts(volume).isKept(for: chosen))
    #expect(step(chosen, nil) == .forgetNode("w"))
    for refused in [
      step(VolumePlannerTests.claim(), nil), step(chosen, ["metadata": ["name": "w"]]),
      step(
        VolumePlannerTests.claim(
          annotations: ["volume.kubernetes.io/selected-node": "w"],
          spec: ["accessModes": ["ReadWriteMany"]]), Self.node),
    ] {
      guard case .refuse = refused else {
        Issue.record("\(String(describing: refused))")
        continue
      }
    }
    // What comes of it when the claim is gone.
    var released = volume
    #expect(LocalPathPlanner.step(for: released, nodes: [Self.node]) == nil)
    released["status"] = ["phase": "Released"]
    #expect(LocalPathPlanner.step(for: released, nodes: [Self.node]) == .remove(node: "w"))
    #expect(LocalPathPlanner.step(for: released, nodes: []) == .remove(node: nil))
    released.set("Retain", at: "spec", "persistentVolumeReclaimPolicy")
    #expect(LocalPathPlanner.step(for: released, nodes: [Self.node]) == nil)
    released.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    #expect(LocalPathPlanner.step(for: released, nodes: [Self.node]) == .letGo)
  }

  @Test(arguments: [
    ("pvc-0f3a", true), ("pvc-../x", false), ("x", false), ("pvc-a/b", false), ("..", false),
  ])
  func namesOfFolders(_ name: String, _ isGood: Bool) {
    #expect(LocalPath.isVolumeName(name) == isGood)
    let node: JSONValue = [
      "metadata": ["annotations": [LocalPath.removalPrefix + name: ""]]
    ]
    #expect(LocalPath.removals(of: node) == (isGood ? [name] : []))
  }
}
