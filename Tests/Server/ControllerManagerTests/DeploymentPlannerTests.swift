import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct DeploymentPlannerTests {
  @Test func aNewDeploymentMakesOneReplicaSet() throws {
    var walk = DeploymentWalk(replicas: 3)
    #expect(walk.finish().last == [3])
    let made = try #require(walk.replicaSets.first)
    let hash = try #require(made.meta.label("pod-template-hash"))
    #expect(made.meta.name == "web-\(hash)")
    #expect(made.at("spec", "selector", "matchLabels", "pod-template-hash")?.stringValue == hash)
    #expect(made.meta.controller?.uid == "d")
    #expect(made.meta.annotation("deployment.kubernetes.io/revision") == "1")
    #expect(made.meta.annotation("deployment.kubernetes.io/max-replicas") == "4")
    #expect(walk.deployment.meta.annotation("deployment.kubernetes.io/revision") == "1")
    #expect(walk.condition("Available")?["status"] == "True")
    #expect(walk.condition("Progressing")?["reason"] == "NewReplicaSetAvailable")
    #expect(walk.deployment.at("status", "observedGeneration") == 1)
    #expect(walk.deployment.at("status", "updatedReplicas") == 3)
  }

  @Test func aRollingUpdateStaysWithinItsBudget() {
    var walk = DeploymentWalk(replicas: 10)
    _ = walk.finish()
    walk.setImage("v2")
    let seen = walk.finish()
    #expect(seen.last == [0, 10])
    // 25% of 10: three above (rounded up), two below (rounded down).
    #expect(seen.allSatisfy { $0.reduce(0, +) <= 13 && $0.reduce(0, +) >= 8 })
    #expect(walk.deployment.meta.annotation("deployment.kubernetes.io/revision") == "2")
    #expect(walk.condition("Progressing")?["reason"] == "NewReplicaSetAvailable")
  }

  @Test func anUpdateThatNeverBecomesReadyStopsAndTimesOut() {
    var walk = DeploymentWalk(
      replicas: 4,
      strategy: ["rollingUpdate": ["maxSurge": 1, "maxUnavailable": 0]])
    _ = walk.finish()
    walk.setImage("broken")
    for _ in 0..<10 {
      _ = walk.step()
      walk.settle {
        $0.at("spec", "template", "spec", "containers")?[0]?["image"] == "broken" ? 0 : 9
      }
    }
    #expect(walk.sizes == [4, 1])
    #expect(walk.condition("Available")?["status"] == "True")
    #expect(walk.condition("Progressing")?["status"] == "True")
    walk.now = walk.now.adding(seconds: 601)
    _ = walk.step()
    #expect(walk.condition("Progressing")?["reason"] == "ProgressDeadlineExceeded")
    #expect(walk.condition("Progressing")?["status"] == "False")
  }

  /// Whoever corrects an update that was stuck must not be told that the new one has failed.
  @Test func theTimeOfTheNextUpdateRunsAnew() throws {
    var walk = DeploymentWalk(replicas: 2)
    _ = walk.finish()
    func wait(_ image: String, seconds: Int64) {
      walk.setImage(image)
      for _ in 0..<4 {
        _ = walk.step()
        walk.settle { $0.meta.annotation(DeploymentKeys.revision) == "1" ? 9 : 0 }
      }
      walk.now = walk.now.adding(seconds: seconds)
      _ = walk.step()
    }
    wait("broken", seconds: 601)
    #expect(walk.condition("Progressing")?["reason"] == "ProgressDeadlineExceeded")
    walk.setImage("v3")
    _ = walk.step()
    let begun = try #require(walk.condition("Progressing"))
    let name = try #require(walk.replicaSets.last?.meta.name)
    #expect(begun["status"] == "True" && begun["reason"] == "NewReplicaSetCreated")
    #expect(begun["message"]?.stringValue == "Created new replica set \"\(name)\"")
    #expect(begun["lastUpdateTime"]?.stringValue == walk.now.rfc3339())
    // A deadline that has not passed begins anew as well.
    wait("v4", seconds: 500)
    wait("v5", seconds: 500)
    #expect(walk.condition("Progressing")?["status"] == "True")
    walk.setImage("broken")
    _ = walk.step()
    let found = try #require(walk.condition("Progressing"))
    #expect(found["reason"] == "FoundNewReplicaSet")
    #expect(walk.deployment.meta.annotation(DeploymentKeys.revision) == "6")
  }

  @Test func anErrorIsToldOnce() throws {
    var walk = DeploymentWalk(replicas: 2)
    let status = walk.planner.status(progress: "False", "ReplicaSetCreateError", "quota")
    #expect(Conditions.find("Progressing", in: status)?["message"] == "quota")
    walk.deployment["status"] = status
    walk.now = walk.now.adding(seconds: 5)
    #expect(
      walk.planner.status(progress: "False", "ReplicaSetCreateError", "quota") == status,
      "a status that changes with every try would be the reason for the next")
    walk.edit(.int(Int64(Int32.max)), "progressDeadlineSeconds")
    walk.deployment["status"] = nil
    #expect(walk.planner.status(progress: "False", "ReplicaSetCreateError", "quota") == [:])
  }

  /// Annotations and statuses are anybody's to write.
  @Test func numbersBeyondAllBounds() {
    var walk = DeploymentWalk(
      replicas: 4, strategy: ["rollingUpdate": ["maxSurge": "1000000%", "maxUnavailable": 0]])
    _ = walk.finish()
    walk.replicaSets[0].set(
      .string(String(Int64.max)), at: "metadata", "annotations", DeploymentKeys.revision)
    walk.setImage("v2")
    _ = walk.finish()
    #expect(walk.deployment.meta.annotation(DeploymentKeys.revision) == String(Int64.max))
    for position in walk.replicaSets.indices {
      walk.replicaSets[position].set(
        .int(Int64(Int32.max) - 1), at: "spec", "replicas")
      walk.replicaSets[position].set(
        "1", at: "metadata", "annotations", DeploymentKeys.maxReplicas)
      walk.replicaSets[position].set(.int(.max), at: "status", "availableReplicas")
    }
    walk.edit(.int(Int64(Int32.max)), "replicas")
    _ = walk.step()
    #expect(walk.sizes.allSatisfy { (0...Int64(Int32.max)).contains($0) })
  }

  @Test func aRollbackUsesTheOldReplicaSetAgain() {
    var walk = DeploymentWalk(replicas: 2)
    _ = walk.finish()
    walk.setImage("v2")
    _ = walk.finish()
    walk.setImage("v1")
    #expect(walk.finish().last == [2, 0])
    #expect(walk.replicaSets.count == 2)
    #expect(
      walk.replicaSets[0].meta.annotation("deployment.kubernetes.io/revision") == "3")
    #expect(
      walk.replicaSets[0].meta.annotation("deployment.kubernetes.io/revision-history") == "1")
    #expect(walk.deployment.meta.annotation("deployment.kubernetes.io/revision") == "3")
  }

  @Test(arguments: [
    ("0", "v1", "DeploymentRollback"), ("1", "v1", "DeploymentRollback"),
    ("2", "v2", "DeploymentRollbackTemplateUnchanged"),
    ("9", "v2", "DeploymentRollbackRevisionNotFound"), ("last", "v2", nil),
  ])
  func anAnnotationAsksForARollback(to revision: String, image: String, reason: String?) {
    var walk = DeploymentWalk(replicas: 2)
    _ = walk.finish()
    walk.setImage("v2")
    _ = walk.finish()
    walk.deployment.set(.string(revision), at: "metadata", "annotations", DeploymentKeys.rollbackTo)
    var told: String?
    if case .rollBack(_, _, let reason, _)? = walk.planner.plan().first { told = reason }
    #expect(told == reason)
    _ = walk.finish()
    let template = walk.deployment.at("spec", "template")
    #expect(template?.at("spec", "containers")?[0]?["image"] == .string(image))
    #expect(template?.at("metadata", "labels") == ["app": "web"])
    #expect((walk.deployment.meta.annotation(DeploymentKeys.rollbackTo) == nil) == (reason != nil))
  }

  /// One that was there before its Deployment knows no size of it until it gets one.
  @Test func anAdoptedReplicaSetIsToldItsSizeWithTheNextOne() {
    var walk = DeploymentWalk(replicas: 2)
    walk.replicaSets = [
      [
        "metadata": ["name": "old", "uid": "old"],
        "spec": ["replicas": 2, "template": walk.deployment.at("spec", "template") ?? [:]],
      ]
    ]
    while walk.step() {}
    #expect(walk.replicaSets.map(\.meta.annotations.dictionary) == [[DeploymentKeys.revision: "1"]])
    walk.edit(3, "replicas")
    while walk.step() {}
    #expect(walk.replicaSets.first?.meta.annotation(DeploymentKeys.desiredReplicas) == "3")
  }

  @Test func recreateWaitsForTheOldPods() {
    var walk = DeploymentWalk(replicas: 2, strategy: ["type": "Recreate"])
    _ = walk.finish()
    walk.setImage("v2")
    _ = walk.step()
    #expect(walk.sizes == [0])
    let waiting = DeploymentPlanner(
      deployment: walk.deployment, replicaSets: walk.replicaSets,
      runningOwners: [walk.replicaSets[0].meta.uid], now: walk.now)
    #expect(
      !waiting.plan().contains {
        if case .createReplicaSet = $0 { true } else { false }
      })
    #expect(walk.finish().last == [0, 2])
  }

  /// The number of replicas may change at the same time, and the template once more.
  @Test(arguments: [(2, "v2"), (4, "v2"), (3, "v2"), (4, "v3")])
  func recreateEndsARollingUpdate(replicas: Int, image: String) {
    var walk = DeploymentWalk(replicas: 3)
    _ = walk.finish()
    walk.setImage("v2")
    for _ in 0..<3 {
      _ = walk.step()
      walk.settle { $0.meta.annotation("deployment.kubernetes.io/revision") == "2" ? 0 : 99 }
    }
    #expect(walk.sizes == [3, 1])
    walk.edit(["type": "Recreate"], "strategy")
    walk.edit(JSONValue(replicas), "replicas")
    if image != "v2" { walk.setImage(image) }
    _ = walk.step()
    #expect(walk.sizes == (image == "v2" ? [0, 1] : [0, 0]))
    // Pods of the old template run still.
    let waiting = DeploymentPlanner(
      deployment: walk.deployment, replicaSets: walk.replicaSets,
      runningOwners: [walk.replicaSets[0].meta.uid], now: walk.now)
    #expect(
      waiting.plan().allSatisfy {
        if case .updateStatus = $0 { true } else { false }
      })
    #expect(
      walk.finish().last == (image == "v2" ? [0, replicas] : [0, 0, replicas]).map { Int64($0) })
  }

  @Test func scalingInAnUpdateIsProportional() {
    var walk = DeploymentWalk(replicas: 10)
    _ = walk.finish()
    walk.setImage("v2")
    for _ in 0..<3 {
      _ = walk.step()
      walk.settle { $0.meta.annotation("deployment.kubernetes.io/revision") == "2" ? 0 : 99 }
    }
    #expect(walk.sizes == [8, 5])
    walk.edit(20, "replicas")
    _ = walk.step()
    // 25 in all, since five may surge.
    #expect(walk.sizes.reduce(0, +) == 25)
    #expect(walk.sizes[0] > 8 && walk.sizes[1] > 5)
    walk.settle()
    #expect(walk.finish().last == [0, 20])
  }

  /// A ReplicaSet's status tells of its old size until its controller has seen the new one.
  @Test func podsThatAreAboutToGoAreNotSpare() {
    var walk = DeploymentWalk(
      replicas: 5, strategy: ["rollingUpdate": ["maxSurge": 3, "maxUnavailable": 2]])
    _ = walk.finish()
    walk.setImage("v2")
    _ = walk.step()
    #expect(walk.sizes == [5, 3])
    walk.replicaSets[0]["status"] = [
      "replicas": 17, "readyReplicas": 17, "availableReplicas": 17,
    ]
    _ = walk.step()
    #expect(walk.sizes[0] == 3)
  }

  @Test func aFailureIsToldAsItsReplicaSetTellsIt() throws {
    var walk = DeploymentWalk(replicas: 1)
    _ = walk.step()
    let told: JSONValue = [
      "type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "quota",
      "lastTransitionTime": "2026-01-01T00:00:00Z",
    ]
    walk.replicaSets[0]["status"] = ["conditions": [told]]
    _ = walk.step()
    let failure = try #require(walk.condition("ReplicaFailure"))
    #expect(failure["lastUpdateTime"] == told["lastTransitionTime"])
    walk.replicaSets[0]["status"] = [:]
    _ = walk.step()
    #expect(walk.condition("ReplicaFailure") == nil)
  }

  @Test func aPausedDeploymentScalesButDoesNotRoll() {
    var walk = DeploymentWalk(replicas: 2)
    _ = walk.finish()
    walk.edit(true, "paused")
    walk.setImage("v2")
    walk.edit(5, "replicas")
    #expect(walk.finish().last == [5])
    #expect(walk.condition("Progressing")?["reason"] == "DeploymentPaused")
    walk.edit(false, "paused")
    #expect(walk.finish().last == [0, 5])
    #expect(walk.condition("Progressing")?["reason"] == "NewReplicaSetAvailable")
  }

  @Test func scaledToZeroAndBack() {
    var walk = DeploymentWalk(replicas: 3)
    _ = walk.finish()
    walk.edit(0, "replicas")
    #expect(walk.finish().last == [0])
    walk.edit(2, "replicas")
    #expect(walk.finish().last == [2])
    #expect(walk.replicaSets.count == 1)
  }

  @Test func theHistoryIsBounded() {
    var walk = DeploymentWalk(replicas: 1)
    walk.edit(2, "revisionHistoryLimit")
    _ = walk.finish()
    for version in 2...6 {
      walk.setImage("v\(version)")
      _ = walk.finish()
      _ = walk.finish()
    }
    #expect(walk.replicaSets.count == 3)
    #expect(
      walk.replicaSets.map { $0.meta.annotation("deployment.kubernetes.io/revision") }
        == ["4", "5", "6"])
  }

  @Test(arguments: [
    (10, "25%", "25%", 3, 2), (1, "25%", "25%", 1, 0), (10, "0", "0%", 0, 1),
    (3, "100%", "50%", 3, 1), (0, "25%", "25%", 0, 0),
  ])
  func budgets(replicas: Int, surge: String, unavailable: String, up: Int, down: Int) {
    func value(_ text: String) -> JSONValue { Int64(text).map { .int($0) } ?? .string(text) }
    let walk = DeploymentWalk(
      replicas: replicas,
      strategy: [
        "rollingUpdate": ["maxSurge": value(surge), "maxUnavailable": value(unavailable)]
      ])
    let facts = DeploymentFacts(object: walk.deployment)
    #expect(facts.maxSurge == up)
    #expect(facts.maxUnavailable == down)
  }

  @Test func hashesFollowTheTemplateNotItsSpelling() {
    let left: JSONValue = ["spec": ["a": 1, "b": []], "metadata": ["creationTimestamp": .null]]
    let right: JSONValue = ["metadata": [:], "spec": ["a": 1]]
    #expect(PodTemplate.hash(left, collisions: 0) == PodTemplate.hash(right, collisions: 0))
    #expect(PodTemplate.hash(left, collisions: 1) != PodTemplate.hash(right, collisions: 0))
    #expect(
      PodTemplate.hash(["spec": ["a": 2]], collisions: 0)
        != PodTemplate.hash(right, collisions: 0))
  }
}
