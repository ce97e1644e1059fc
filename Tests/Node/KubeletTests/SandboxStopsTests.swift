import Testing

@testable import Kubelet

struct SandboxStopsTests {
  private let observed: ObservedPod = ObservedPod(sandboxes: [Sample.sandbox("s", ready: false)])

  @Test(arguments: [
    PodWorker.Step.createSandbox(attempt: 1), .removeSandbox(id: "s"),
    .release(includingLogs: false),
  ])
  func aDeadSandboxIsStoppedOnce(before step: PodWorker.Step) {
    var stops = SandboxStops(hasSeenPodActive: true)
    let expected: [PodWorker.Step] = [.stopSandbox(id: "s"), step]
    #expect(stops.inserted(into: [step], observed) == expected)
    #expect(stops.inserted(into: expected, observed) == expected)
    stops.stopped = ["s"]
    #expect(stops.inserted(into: [step], observed) == [step])
  }

  @Test func aRestartLeavesCompletedPodsAlone() {
    let steps: [PodWorker.Step] = [.release(includingLogs: false)]
    #expect(SandboxStops().inserted(into: steps, observed) == steps)
  }
}
