import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct TerminationDeadlineTests {
  /// Deletions as they are seen, one after the other: when, the pod's `deletionTimestamp`, the grace
  /// period, and by when the pod must have stopped then. In seconds.
  struct Deletion {
    var now: Int64
    var asked: Int64?
    var grace: Int64
    var deadline: Int64
  }

  static let courses: [[Deletion]] = [
    // Seen again and again.
    [
      .init(now: 0, asked: 30, grace: 30, deadline: 30),
      .init(now: 29, asked: 30, grace: 30, deadline: 30),
    ],
    // After 25 of 30 seconds it is to take ten: less than is left counts.
    [
      .init(now: 0, asked: 30, grace: 30, deadline: 30),
      .init(now: 25, asked: 10, grace: 10, deadline: 30),
    ],
    // After 25 of 100 seconds it is to take 20, which would have been over. It has them still.
    [
      .init(now: 0, asked: 100, grace: 100, deadline: 100),
      .init(now: 25, asked: 20, grace: 20, deadline: 45),
      .init(now: 40, asked: 20, grace: 20, deadline: 45),
      .init(now: 41, asked: 0, grace: 0, deadline: 42),
    ],
    // A kubelet that learns of the deletion late still grants the whole grace period.
    [
      .init(now: 50, asked: 30, grace: 30, deadline: 80),
      .init(now: 60, asked: 30, grace: 30, deadline: 80),
    ],
    // Gone from the API.
    [
      .init(now: 0, asked: 30, grace: 30, deadline: 30),
      .init(now: 5, asked: nil, grace: 0, deadline: 6),
    ],
    [
      .init(now: 0, asked: nil, grace: 0, deadline: 1),
      .init(now: 5, asked: nil, grace: 0, deadline: 1),
    ],
  ]

  @Test(arguments: courses) func laterDeletionsMakeItSooner(course: [Deletion]) {
    func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1000) }
    var termination = PodTermination()
    for deletion in course {
      var pod = Sample.pod(["containers": [["name": "a"]]]).view
      pod.metadata.deletionTimestamp = deletion.asked.map(at)
      pod.metadata.deletionGracePeriodSeconds = deletion.grace
      termination.isOrphan = deletion.asked == nil
      let intent = termination.intent(
        PodSpecification(pod.json), ObservedPod(), now: at(deletion.now))
      #expect(intent == .terminate(deadline: at(deletion.deadline)), "\(deletion)")
    }
  }
}
