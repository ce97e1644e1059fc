import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct InterruptedContainerTests {
  private func pod(_ policy: String, deletedAt: String? = nil) -> PodSpecification {
    Sample.pod(
      [
        "restartPolicy": .string(policy), "initContainers": [["name": "init"]],
        "containers": [["name": "main"]],
      ], deletedAt: deletedAt)
  }

  private func interrupted(_ name: String) -> ObservedPod.Container {
    var instance = Sample.exited(name, 0)
    instance.isInterrupted = true
    return instance
  }

  @Test(arguments: ["init", "main"]) func onFailureRunsItAgain(name: String) {
    let observed = Sample.observed(interrupted(name))
    let plan = PodWorker().plan(
      pod: pod("OnFailure"), observed: observed, intent: .run, now: Sample.at(100))
    #expect(plan.steps == [.start(container: name, attempt: 1)])
    #expect(!PodPhase.of(pod: pod("OnFailure"), observed: observed).isFinal)
  }

  @Test(arguments: ["init", "main"]) func neverFailsThePodWithAReason(name: String) {
    let builder = PodStatusBuilder(
      pod: pod("Never"), observed: Sample.observed(interrupted(name)), hostAddresses: [],
      now: Sample.at(100))
    let status = CoreV1.PodStatus(builder.status())
    #expect(status.phase == "Failed")
    #expect(status.reason == "Terminated")
  }

  @Test func anExitThatTheAPITakesAsFinalIsNotReportedForAContainerThatRunsAgain() {
    let builder = PodStatusBuilder(
      pod: pod("OnFailure"), observed: Sample.observed(interrupted("main")), hostAddresses: [],
      now: Sample.at(100))
    let status = CoreV1.PodStatus(builder.status()).containerStatuses.first
    #expect(status?.state.waiting.isPresent == true && status?.lastState.terminated.exitCode == 0)
  }

  @Test(arguments: [("OnFailure", false), ("Always", true)])
  func aFinishedInitContainerShowsAsRunningOnlyIfTheAPIAllows(policy: String, isRunning: Bool) {
    let finished: JSONValue = ["name": "init", "state": ["terminated": ["exitCode": 0]]]
    var json = pod(policy).view.json
    json["status"] = ["initContainerStatuses": [finished]]
    let builder = PodStatusBuilder(
      pod: PodSpecification(json), observed: Sample.observed(Sample.running("init")),
      hostAddresses: [], now: Sample.at(100))
    let status = CoreV1.PodStatus(builder.status()).initContainerStatuses.first
    #expect(status?.state.running.isPresent == isRunning)
  }

  @Test(arguments: [0, 1]) func aRestartDoesNotMakeAPodPendingAgain(attempt: Int) {
    var instance = Sample.running("main")
    (instance.state, instance.attempt) = (.created, attempt)
    let phase = PodPhase.of(pod: pod("Always"), observed: Sample.observed(instance))
    #expect(phase == (attempt == 0 ? .pending : .running))
  }

  @Test func aDeletionDoesNotTurnAnEvictionIntoSuccess() {
    let deleted = pod("Never", deletedAt: "1970-01-01T00:01:00Z")
    let observed = Sample.observed(Sample.exited("main", 0))
    #expect(PodPhase.of(pod: deleted, observed: observed) == .succeeded)
    #expect(PodPhase.of(pod: deleted, observed: observed, failure: .evicted("full")) == .failed)
  }

  @Test func onlyAnExitAfterTheMarkerIsInterrupted() throws {
    let files = PodFiles(directory: TestFolder.folder(), logDirectory: "")
    defer { TestFolder.remove(files.directory) }
    let instance = Sample.running("main")
    let marker = StopMarker(instance, in: files)
    // Pods of earlier releases have no markers.
    #expect(!marker.precedes(.now))
    try marker.create()
    #expect(marker.precedes(Timestamp.now.adding(seconds: 1)))
    #expect(!marker.precedes(Timestamp.now.adding(seconds: -600)))
    files.removeFiles(of: instance)
    #expect(!marker.precedes(.now))
  }
}
