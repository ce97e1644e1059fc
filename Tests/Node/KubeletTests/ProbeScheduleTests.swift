import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct ProbeScheduleTests {
  /// Runs a container from second 0, and returns the seconds at which each kind of probe ran.
  private func probeTimes(
    _ container: JSONValue, from first: Int64 = 0, until last: Int64, upAt: Int64
  ) -> (times: [ProbeState.Kind: [Int64]], failure: String?) {
    let pod = Sample.pod(["containers": [container]])
    let observed = Sample.observed(Sample.running("a", created: 0))
    var (probes, times) = (PodProbes(), [ProbeState.Kind: [Int64]]())
    var failure: String?
    // Each result causes another pass at once.
    for second in (first...last).flatMap({ [$0, $0] }) {
      let now = Sample.at(second)
      let (due, results) = probes.advance(PodSnapshot(pod: pod, observed: observed, now: now))
      failure = results.failed["a"]?.message
      for (key, _) in due {
        times[key.kind, default: []].append(second)
        probes.record(second >= upAt, of: key, containerID: "a-0", startedAt: now)
      }
    }
    return (times, failure)
  }

  @Test(arguments: [ProbeState.Kind.startup, .liveness])
  func aProgramHasThresholdTimesPeriodToStart(kind: ProbeState.Kind) {
    var container: JSONValue = ["name": "a"]
    container[kind.rawValue + "Probe"] = ["periodSeconds": 60, "failureThreshold": 2]
    let slow = probeTimes(container, until: 130, upAt: 90)
    #expect(slow.times == [kind: [60, 120]] && slow.failure == nil)
    let broken = probeTimes(container, until: 130, upAt: 121)
    #expect(broken.failure == "Container a failed \(kind.rawValue) probe")
  }

  @Test(
    arguments: [
      (.liveness, 0, 10), (.liveness, 5, 10), (.liveness, 10, 20), (.startup, 25, 30),
      (.readiness, 0, 0), (.readiness, 5, 10), (.readiness, 10, 10), (.readiness, 11, 20),
    ] as [(ProbeState.Kind, Int64, Int64)])
  func theFirstProbeIsTheFirstTickAfterTheDelay(kind: ProbeState.Kind, delay: Int64, first: Int64) {
    var container: JSONValue = ["name": "a"]
    container[kind.rawValue + "Probe"] = ["periodSeconds": 10, "initialDelaySeconds": .int(delay)]
    #expect(probeTimes(container, until: 40, upAt: 0).times[kind]?.first == first)
  }

  @Test func afterAStartupProbeOnlyReadinessIsProbedAtOnce() {
    let probe: JSONValue = ["periodSeconds": 10]
    let container: JSONValue = [
      "name": "a", "startupProbe": probe, "livenessProbe": probe, "readinessProbe": probe,
    ]
    let times = probeTimes(container, until: 35, upAt: 15).times
    #expect(times == [.startup: [10, 20], .readiness: [20, 30], .liveness: [30]])
  }

  @Test func aSidecarsRestartHasItsOwnMessage() throws {
    let sidecar: JSONValue = [
      "name": "a", "restartPolicy": "Always", "livenessProbe": ["failureThreshold": 1],
    ]
    let pod = Sample.pod(["initContainers": [sidecar], "containers": [["name": "main"]]])
    let observed = Sample.observed(Sample.running("a", created: 0))
    var snapshot = PodSnapshot(pod: pod, observed: observed, now: Sample.at(1))
    var probes = PodProbes()
    _ = probes.advance(snapshot)
    snapshot.now = Sample.at(10)
    let due = probes.advance(snapshot).due
    probes.record(
      false, of: try #require(due.first).key, containerID: "a-0", startedAt: snapshot.now)
    let plan = PodWorker().plan(
      pod: pod, observed: observed, intent: .run, now: snapshot.now,
      failedProbes: probes.advance(snapshot).results.failed)
    let kill = PodWorker.Step.kill(
      id: "a-0", container: "a", graceSeconds: 30,
      message: "Init container a failed liveness probe", isReplaced: true)
    #expect(plan.steps == [kill])
  }

  @Test func aHookOrAKubeletRestartKeepsTheTicks() {
    let container: JSONValue = ["name": "a", "livenessProbe": ["periodSeconds": 10]]
    #expect(probeTimes(container, from: 93, until: 115, upAt: 0).times == [.liveness: [100, 110]])
  }
}
