import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

/// Causes that take too long or too much to provoke on a server.
@Suite struct WriteCauseTests {
  @Test func aRescaleEndsItsChainWithTheReading() {
    let planner = AutoscalerPlanner(
      autoscaler: ["metadata": ["name": "web"], "spec": ["maxReplicas": 9]], currentReplicas: 2,
      now: .now)
    let metric = AutoscalerPlanner.Metric(
      name: "cpu",
      status: ["type": "Resource", "resource": ["current": ["averageUtilization": 90]]],
      result: .success(4))
    #expect(
      planner.cause(of: .init(replicas: 4, status: [:]), [metric], specRevision: 7)
        == WriteCause(reason: "autoscaler web wants 4 replicas: cpu is 90%"))
  }

  @Test func aPodOfADeletedNodeNamesThatDeletion() {
    let garbage = PodGarbagePlanner.Garbage(pod: ["spec": ["nodeName": "n"]], isOrphan: true)
    #expect(
      garbage.cause(nodeDeletion: 5)
        == WriteCause(revision: 5, reason: "node n has been gone for 40 s"))
  }

  @Test func aSpecChangeAfterTheReadIsNoCause() {
    var causes = WorkloadCauses()
    causes.specChanged(at: 3)
    causes.slotChanged("lost", at: 5)
    causes.specChanged(at: 9)
    let revisions = [8, 9].map { (read: UInt64) in
      ["lost", "other"].map { causes.forOwner(at: read).cause(of: $0).revision }
    }
    #expect(revisions == [[5, 3], [9, 9]])
  }

  @Test func aStandbyKeepsABoundedNumberOfLossesUntilTheSpecChanges() {
    var causes = WorkloadCauses()
    for revision: UInt64 in 1...5_000 { causes.slotChanged("pod-\(revision)", at: revision) }
    #expect(causes.newestSlots(5_000).count <= WorkloadCauses.maximumSlots)
    #expect(causes.newestSlots(2) == ["pod-5000", "pod-4999"])
    // The informer of the owner may lag behind that of the pods.
    causes.specChanged(at: 4_999)
    #expect(causes.newestSlots(2) == ["pod-5000"])
    #expect(causes.cause(of: "pod-4998").revision == 4_999)
  }
}
