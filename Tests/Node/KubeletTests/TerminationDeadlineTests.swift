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
    // An agent that comes back finds a deletion that is over.
    [
      .init(now: 50, asked: 30, grace: 30, deadline: 51),
      .init(now: 60, asked: 30, grace: 30, deadline: 51),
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
    var before: Timestamp?
    var grace: Int64?
    for deletion in course {
      before = PodRunner.deadline(
        before: before, graceBefore: grace, asked: deletion.asked.map(at), grace: deletion.grace,
        now: at(deletion.now))
      grace = deletion.grace
      #expect(before == at(deletion.deadline), "\(deletion)")
    }
  }
}
