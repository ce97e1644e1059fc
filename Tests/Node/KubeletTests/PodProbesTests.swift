import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct PodProbesTests {
  private let probed: JSONValue = [
    "name": "a", "readinessProbe": ["periodSeconds": 10, "tcpSocket": ["port": 80]],
  ]

  private func snapshot(_ pod: PodSpecification, _ instance: ObservedPod.Container, at now: Int64)
    -> PodSnapshot
  { PodSnapshot(pod: pod, observed: Sample.observed(instance), now: Sample.at(now)) }

  @Test func thePeriodCountsFromTheStartOfAProbe() throws {
    let (pod, instance) = (Sample.pod(["containers": [probed]]), Sample.running("a"))
    var probes = PodProbes()
    let first = probes.advance(snapshot(pod, instance, at: 1))
    let key = try #require(first.due.first?.key)
    let inFlight = probes.advance(snapshot(pod, instance, at: 5))
    #expect(inFlight.due.isEmpty && inFlight.results.ready.isEmpty)
    probes.record(true, of: key, containerID: instance.id, startedAt: Sample.at(1))
    let results = probes.advance(snapshot(pod, instance, at: 8)).results
    #expect(results.ready == ["a"] && results.nextAt == Sample.at(11))
    let replaced = probes.advance(snapshot(pod, Sample.running("a", attempt: 1), at: 9))
    #expect(replaced.due.count == 1 && replaced.results.ready.isEmpty)
  }

  @Test(arguments: [("True", true), ("False", false)])
  func aRestartedKubeletKeepsOnlyAReadyPodReady(condition: String, isReady: Bool) {
    let status: JSONValue = [
      "conditions": [["type": "Ready", "status": .string(condition)]],
      "containerStatuses": [["name": "a", "containerID": "containerd://a-0", "ready": true]],
    ]
    var probes = PodProbes()
    let pod = Sample.pod(["containers": [probed]], status: status)
    let results = probes.advance(snapshot(pod, Sample.running("a"), at: 100)).results
    #expect(results.ready.contains("a") == isReady)
  }

  @Test func aHookDelaysProbesAndFirstStartsButNoRestart() {
    let pod = Sample.pod(["containers": [probed, ["name": "crashed"], ["name": "next"]]])
    var instance = Sample.running("a")
    instance.awaitsPostStart = true
    var state = snapshot(pod, instance, at: 5)
    state.observed.containers.append(Sample.exited("crashed", 1))
    var probes = PodProbes()
    let (due, results) = probes.advance(state)
    #expect(due.isEmpty && results.started.isEmpty && results.ready.isEmpty)
    #expect(state.reported.runningContainers.isEmpty)
    let plan = PodWorker().plan(pod: pod, observed: state.observed, intent: .run, now: state.now)
    #expect(
      plan.steps == [
        .postStart(id: "a-0", container: "a"), .start(container: "crashed", attempt: 1),
      ]
    )
  }
}
