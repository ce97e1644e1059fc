import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct PodTemplateTests {
  private static func template(_ spec: String) throws -> JSONValue {
    try JSONValue(parsing: #"{"metadata": {"labels": {"app": "web"}}, "spec": {\#(spec)}}"#)
  }

  private func rolledOut(_ template: JSONValue) -> DeploymentWalk {
    var walk = DeploymentWalk(replicas: 2)
    walk.edit(template, "template")
    _ = walk.finish()
    return walk
  }

  /// Whether a Deployment, a StatefulSet and a DaemonSet get a new revision for the edit.
  private func newRevisions(from old: String, to new: String) throws -> [Bool] {
    let (before, after) = (try Self.template(old), try Self.template(new))
    var walk = rolledOut(before)
    walk.edit(after, "template")
    _ = walk.finish()
    return [walk.replicaSets.count == 2]
      + [PodOwnerKind.statefulSet, .daemonSet].map { kind in
        let owner: JSONValue = ["metadata": ["name": "web"], "spec": ["template": after]]
        let data = RevisionHistory.data(of: ["spec": ["template": before]])
        return RevisionHistory(kind: kind, owner: owner, found: [["data": data]]).present == nil
      }
  }

  @Test(arguments: [
    (
      #""affinity": {"podAffinity": {"required": [{"topologyKey": "a"}]}}"#,
      #""affinity": {"podAffinity": {"required": [{"topologyKey": "a", "namespaceSelector": {}}]}}"#
    ),
    (
      #""topologySpreadConstraints": [{"maxSkew": 1}]"#,
      #""topologySpreadConstraints": [{"maxSkew": 1, "labelSelector": {}}]"#
    ),
    (#""containers": [{"name": "a"}]"#, #""containers": [{"name": "a", "securityContext": {}}]"#),
    (#""hostPID": true"#, #""hostPID": true, "resources": {}"#),
    (#""affinity": {}"#, #""affinity": {"nodeAffinity": {}}"#),
  ])
  func anEmptyOptionalObjectIsAnotherTemplate(without: String, with: String) throws {
    #expect(try newRevisions(from: without, to: with) == [true, true, true])
    #expect(try newRevisions(from: with, to: without) == [true, true, true])
    #expect(
      try PodTemplate.hash(Self.template(without), collisions: 0)
        != PodTemplate.hash(Self.template(with), collisions: 0))
  }

  @Test(arguments: [
    (#""containers": [{"name": "a"}]"#, #""containers": [{"name": "a", "resources": {}}]"#),
    (#""hostPID": true"#, #""hostPID": true, "securityContext": {}, "tolerations": []"#),
    (
      #""volumes": [{"ephemeral": {"volumeClaimTemplate": {}}}]"#,
      #""volumes": [{"ephemeral": {"volumeClaimTemplate": {"metadata": {"creationTimestamp": null}}}}]"#
    ),
  ])
  func anImpliedValueIsTheSameTemplate(without: String, with: String) throws {
    #expect(try newRevisions(from: without, to: with) == [false, false, false])
    #expect(try newRevisions(from: with, to: without) == [false, false, false])
  }

  @Test(arguments: [
    (#""containers": [{"resources": {"limits": {"memory": "AMOUNT"}}}]"#, false),
    (#""volumes": [{"emptyDir": {"sizeLimit": "AMOUNT"}}]"#, false),
    (#""containers": [{"env": [{"name": "a", "value": "AMOUNT"}]}]"#, true),
  ])
  func onlyADeploymentComparesQuantitiesByValue(spec: String, rolls: Bool) throws {
    let (old, new) = (spec.replacing("AMOUNT", with: "1Ki"), spec.replacing("AMOUNT", with: "1024"))
    #expect(try newRevisions(from: old, to: new) == [rolls, true, true])
  }

  /// Release 0.4.0 named ReplicaSets by another hash, and made one for each spelling of a quantity.
  @Test func replicaSetsOfAnEarlierReleaseStayCurrent() throws {
    let spec = #""volumes": [{"emptyDir": {}}], "overhead": {"memory": "AMOUNT"}"#
    var walk = rolledOut(try Self.template(spec.replacing("AMOUNT", with: "1")))
    walk.edit(try Self.template(spec.replacing("AMOUNT", with: "1024")), "template")
    _ = walk.finish()
    walk.replicaSets[0].set("1Ki", at: "spec", "template", "spec", "overhead", "memory")
    walk.replicaSets[1].set(
      "old", at: "spec", "template", "metadata", "labels", "pod-template-hash")
    let hasActed = walk.step()
    #expect(!hasActed && walk.sizes == [0, 2])
  }
}
