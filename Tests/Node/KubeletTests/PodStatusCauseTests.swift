import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct PodStatusCauseTests {
  /// A pod that was bound at revision 10, whose status writes get the following revisions.
  private struct History {
    var pod: CoreV1.Pod = Sample.pod(["containers": [["name": "c"]]]).view
    var causes: PodStatusCause = PodStatusCause(pod: ["metadata": ["resourceVersion": "10"]])
    var revision: Int = 10

    mutating func change(_ edit: (inout CoreV1.Pod) -> Void) {
      let old = pod
      revision += 1
      pod.metadata.resourceVersion = String(revision)
      edit(&pod)
      causes.observe(old: old, new: pod)
    }

    /// Writes the status of the given instances, and returns its cause as `REVISION REASON`.
    mutating func report(
      _ instances: ObservedPod.Container..., isReady: Bool = true, failure: PodFailure? = nil
    ) -> String {
      let builder = PodStatusBuilder(
        pod: PodSpecification(pod.json),
        observed: ObservedPod(sandboxes: [Sample.sandbox("s")], containers: instances),
        ready: isReady ? ["c"] : [], started: ["c"], hostAddresses: [], now: Sample.at(20))
      let status = CoreV1.PodStatus(builder.status())
      let cause = causes.cause(of: status, pod: pod, failure: failure)
      change { $0.status = status }
      causes.wrote(pod.json, for: cause)
      return "\(cause.revision) \(cause.reason)"
    }
  }

  @Test func runtimeEventsBeginAChainAndOtherWritesContinueOne() {
    var history = History()
    let (crashed, second) = (Sample.exited("c", 1), Sample.running("c", attempt: 1))
    #expect(history.report() == "10 ")
    #expect(history.report(Sample.running("c")) == "10 ")
    #expect(history.report(crashed) == "0 container c exited with code 1 (Error)")
    #expect(history.report(crashed, second) == "13 ")
    #expect(
      history.report(crashed, second, isReady: false) == "0 container c failed its readiness probe")
    #expect(history.report(crashed, second) == "15 ")

    history.causes.stopping("c", id: "c-1", message: "Failed probe", isProbeFailure: true)
    let third = Sample.running("c", attempt: 2)
    #expect(history.report(Sample.exited("c", 137, attempt: 1), third) == "0 failed probe")

    history.change { $0.metadata.generation = 2 }
    history.causes.stopping("c", id: "c-2", message: "New image", isProbeFailure: false)
    let replaced = Sample.exited("c", 137, attempt: 2)
    #expect(history.report(replaced, Sample.running("c", attempt: 3)) == "18 new image")
    #expect(
      history.report(failure: .deadlineExceeded).hasPrefix("0 DeadlineExceeded: Pod was active"))

    history.change { $0.metadata.deletionTimestamp = Sample.at(30) }
    #expect(history.report(Sample.exited("c", 143, attempt: 3)) == "21 ")
    #expect(history.causes.ordinary == WriteCause(revision: 21))
  }
}
