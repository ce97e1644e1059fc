import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

/// Edge cases of the Deployment controller, with upstream's results.
@Suite struct DeploymentParityTests {
  private func rolledOut(_ images: String...) -> DeploymentWalk {
    var walk = DeploymentWalk(replicas: 2)
    for image in images {
      walk.setImage(image)
      _ = walk.finish()
    }
    return walk
  }

  @Test func aPausedDeploymentUpdatesTheAnnotationsOfItsReplicaSet() {
    var walk = rolledOut("v1", "v2")
    walk.edit(true, "paused")
    walk.setImage("v1")
    walk.deployment.set("back", at: "metadata", "annotations", "kubernetes.io/change-cause")
    _ = walk.finish()
    #expect(walk.sizes == [0, 2])
    #expect(walk.replicaSets[0].meta.annotation("kubernetes.io/change-cause") == "back")
    #expect(walk.replicaSets[0].meta.annotation(DeploymentKeys.revision) == "3")
    #expect(walk.deployment.meta.annotation(DeploymentKeys.revision) == "3")
  }

  @Test func aPausedDeploymentTrimsItsHistoryBeforeTheRollout() {
    var walk = rolledOut("v1", "v2", "v3")
    walk.edit(true, "paused")
    walk.edit(1, "revisionHistoryLimit")
    walk.setImage("v4")
    _ = walk.finish()
    #expect(walk.sizes == [2])
  }

  @Test func aNewSurgeAloneLeavesTheReplicaSetOfAPausedDeployment() {
    var walk = rolledOut("v1")
    walk.edit(true, "paused")
    walk.edit(["rollingUpdate": ["maxSurge": 5]], "strategy")
    _ = walk.finish()
    #expect(walk.replicaSets[0].meta.annotation(DeploymentKeys.maxReplicas) == "3")
  }

  @Test func theRevisionHistoryAnnotationIsBounded() throws {
    var walk = rolledOut("v1", "v2")
    let full = "77," + Array(repeating: "9", count: 999).joined(separator: ",")
    walk.replicaSets[0].set(
      .string(full), at: "metadata", "annotations", DeploymentKeys.revisionHistory)
    walk.setImage("v1")
    _ = walk.finish()
    let history = try #require(walk.replicaSets[0].meta.annotation(DeploymentKeys.revisionHistory))
    #expect(history == full.dropFirst(3) + ",1")
  }

  @Test func theFailureOfTheNewReplicaSetIsReportedFirst() {
    var walk = rolledOut("v1", "v2")
    for (index, message) in ["old", "new"].enumerated() {
      walk.replicaSets[index].set(
        [["type": "ReplicaFailure", "status": "True", "message": .string(message)]],
        at: "status", "conditions")
    }
    _ = walk.step()
    #expect(walk.condition("ReplicaFailure")?["message"] == "new")
  }

  @Test func aLongNameIsCutOnlyAsFarAsTheHashNeeds() {
    var walk = DeploymentWalk(replicas: 1)
    walk.deployment.set(.string(String(repeating: "a", count: 253)), at: "metadata", "name")
    #expect(walk.planner.newName.count == 253)
  }
}
