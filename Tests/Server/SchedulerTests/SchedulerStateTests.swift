import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// Which pod is next, and what is remembered of those before.
@Suite struct SchedulerStateTests {
  @Test func placedPodsAreCountedBeforeTheirBindingIsSeen() {
    var state = SchedulerState()
    state.nodeChanged("a", node("a", cpu: "1"))
    for name in ["p", "q"] {
      state.podChanged(nil, pod(name, cpu: "600m"), revision: 5, now: 0)
    }
    let first = state.next(now: 0)
    #expect(first?.decision == .place(node: "a"))
    #expect(first?.cause == 5)
    #expect(
      state.next(now: 0)?.decision
        == .unschedulable(nodes: 1, reasons: ["Insufficient cpu": 1], yielding: ["a"]))
    #expect(state.next(now: 10_000) == nil)
    // The first one's binding fails: both are tried again after their backoff.
    if let first { state.bindingFailed(first, retries: true, now: 10_000) }
    let again = state.next(now: 11_000)
    #expect(again != nil)
    #expect(state.next(now: 12_000) != nil)
  }

  @Test func aPodThatFitsNowhereIsTriedWhenSomethingChanges() {
    var state = SchedulerState()
    state.podChanged(nil, pod("p"), revision: 1, now: 0)
    #expect(state.next(now: 0)?.decision == .unschedulable(nodes: 0, reasons: [:]))
    #expect(state.next(now: 400) == nil)
    // There is nothing else to do: nobody sits out a backoff.
    state.nodeChanged("a", node("a"))
    #expect(state.next(now: 500)?.decision == .place(node: "a"))
  }

  @Test func backoffsCountWhileThereAreOtherPods() {
    var queue = SchedulingQueue()
    func add(_ name: String) { queue.add(SchedulingPod(pod(name)), cause: 0, now: 0) }
    for name in ["p", "q"] {
      add(name)
      #expect(queue.pop()?.pod.uid == name)
      queue.failed(name, now: name == "p" ? 100 : 0)
    }
    add("r")
    queue.clusterChanged()
    queue.advance(to: 200)
    #expect(queue.pop()?.pod.uid == "r")
    #expect(queue.pop() == nil)
    queue.remove("r")
    // One at a time, and the one first whose backoff would end first.
    for (name, time) in [("q", 300), ("p", 400)] as [(String, Int64)] {
      queue.advance(to: time)
      #expect(queue.pop()?.pod.uid == name)
      #expect(queue.pop() == nil)
      queue.remove(name)
    }
  }

  /// What was written for a pod takes its time, and would be written again before it is seen.
  @Test func backoffsAfterWritesAreNotCutShort() {
    var queue = SchedulingQueue()
    queue.failedToBind(SchedulingPod(pod("bound")), cause: 0, now: 0)
    queue.add(SchedulingPod(pod("preempting")), cause: 0, now: 0)
    #expect(queue.pop()?.pod.uid == "preempting")
    queue.failed("preempting", now: 0, hasWritten: true)
    queue.clusterChanged()
    for (time, count) in [(500, 0), (1_000, 2)] as [(Int64, Int)] {
      queue.advance(to: time)
      var found = 0
      while queue.pop() != nil { found += 1 }
      #expect(found == count)
    }
  }

  /// Pods that come to nodes take room: only who looks for company is tried again.
  @Test func neighboursWakeThoseWhoLookForThem() {
    var state = SchedulerState()
    state.nodeChanged("a", node("a", cpu: "2"))
    let near: JSONValue = [
      "podAffinity": [
        "requiredDuringSchedulingIgnoredDuringExecution": [
          ["labelSelector": ["matchLabels": ["app": "x"]], "topologyKey": "kubernetes.io/hostname"]
        ]
      ]
    ]
    state.podChanged(nil, pod("large", cpu: "9"), revision: 1, now: 0)
    state.podChanged(nil, pod("near", spec: ["affinity": near]), revision: 1, now: 0)
    #expect(state.next(now: 0)?.pod.uid == "large")
    #expect(state.next(now: 0)?.pod.uid == "near")
    var neighbour = pod("x", on: "a")
    neighbour.set("x", at: "metadata", "labels", "app")
    state.podChanged(nil, neighbour, revision: 2, now: 5_000)
    #expect(state.next(now: 5_000)?.pod.uid == "near")
    #expect(state.next(now: 6_000) == nil)
    state.podChanged(neighbour, nil, revision: 3, now: 7_000)
    #expect(state.next(now: 7_000)?.pod.uid == "large")
  }

  @Test func aPodSaysOnceWhyItWaits() throws {
    var state = SchedulerState()
    state.nodeChanged("a", node("a", cpu: "1"))
    state.podChanged(nil, pod("p", cpu: "2"), revision: 1, now: 0)
    let next = state.next(now: 0)
    let attempt = try #require(next)
    var waiting = attempt.pod.object
    let status = attempt.status(of: waiting, now: Timestamp(milliseconds: 0))
    let condition = status["conditions"]?[0]
    #expect(condition?["type"] == "PodScheduled" && condition?["reason"] == "Unschedulable")
    #expect(condition?["lastTransitionTime"] == "1970-01-01T00:00:00Z")
    waiting["status"] = status
    #expect(attempt.status(of: waiting, now: Timestamp(milliseconds: 9_000)) == [:])
  }

  @Test func aDeletedPodIsNotPlaced() {
    var state = SchedulerState()
    state.nodeChanged("a", node("a"))
    state.podChanged(nil, pod("p"), revision: 1, now: 0)
    state.podChanged(pod("p"), nil, revision: 2, now: 0)
    #expect(state.next(now: 0) == nil)
  }

  @Test func priorityComesFirst() {
    var queue = SchedulingQueue()
    for (name, priority) in [("a", 0), ("b", 10), ("c", 0), ("d", 10)] {
      let low = pod(name, spec: ["priority": JSONValue(priority)])
      queue.add(SchedulingPod(low), cause: 0, now: 0)
    }
    var order: [String] = []
    while let next = queue.pop() {
      order.append(next.pod.uid)
      queue.remove(next.pod.uid)
    }
    #expect(order == ["b", "d", "a", "c"])
  }

  @Test func manyPodsSpreadEvenly() {
    var state = SchedulerState()
    for number in 0..<20 { state.nodeChanged("n\(number)", node("n\(number)", cpu: "64")) }
    for number in 0..<400 {
      state.podChanged(nil, pod("p\(number)", cpu: "10m", owner: "rs"), revision: 1, now: 0)
    }
    var counts: [String: Int] = [:]
    while let attempt = state.next(now: 0) {
      if case .place(let node, _) = attempt.decision { counts[node, default: 0] += 1 }
    }
    #expect(counts.count == 20)
    #expect(counts.values.allSatisfy { $0 == 20 })
  }
}

extension SchedulerState.Attempt: Equatable {
  public static func == (left: Self, right: Self) -> Bool {
    left.pod.uid == right.pod.uid && left.decision == right.decision
  }
}
