import JSONDocument
import KubernetesCore
import TestSupport

/// The pods of one workload, with kubelets that start, break and remove them in a seeded order.
///
/// A pod of a version that begins with `bad` never becomes ready.
struct SimulatedPods {
  struct Pod {
    var name: String
    var node: String
    var version: String
    var created: Int64
    var phase: String = "Pending"
    var isReady: Bool = false
    /// Whether the pod has been ready at some time.
    var wasReady: Bool = false
    var isDeleted: Bool = false

    var isAvailable: Bool { isReady && !isDeleted }
    var isActive: Bool { phase != "Failed" && !isDeleted }

    var json: JSONValue {
      var pod = CoreV1.Pod([:])
      let start = Timestamp(milliseconds: created * 1_000)
      (pod.metadata.name, pod.metadata.uid) = (name, "\(name)-\(created)")
      pod.metadata.creationTimestamp = start
      pod.metadata.deletionTimestamp = isDeleted ? start : nil
      pod.metadata.labels["controller-revision-hash"] = version
      (pod.spec.nodeName, pod.status.phase, pod.status.startTime) = (node, phase, start)
      var ready = CoreV1.PodCondition(["type": "Ready", "status": isReady ? "True" : "False"])
      ready.lastTransitionTime = start.adding(seconds: wasReady ? 1 : 0)
      pod.status.conditions = [ready]
      return pod.json
    }
  }

  static let now: Timestamp = Timestamp(milliseconds: 1_000_000_000)
  static let seeds: Range<UInt64> = 0..<60

  var random: SplitMix64
  var pods: [Pod] = []
  private var count: Int64 = 0

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  var json: [JSONValue] { pods.map(\.json) }
  var availableCount: Int { pods.count(where: \.isAvailable) }

  mutating func chance(_ oneIn: Int) -> Bool { random.next(below: oneIn) == 0 }

  /// Picks a version out of few, so that reverts happen.
  mutating func nextVersion() -> String { random.pick(["v1", "v2", "bad1", "bad2"]) }

  mutating func create(name: String? = nil, node: String = "node", version: String) {
    count += 1
    pods.append(Pod(name: name ?? "pod-\(count)", node: node, version: version, created: count))
  }

  mutating func delete(_ pod: JSONValue) {
    for index in pods.indices where pods[index].name == pod.meta.name {
      pods[index].isDeleted = true
    }
  }

  /// Lets the kubelets act. With `faults` they are slow, and pods fail, go unready or are deleted.
  mutating func step(faults: Bool) {
    for index in pods.indices.reversed() where !faults || chance(2) {
      if pods[index].isDeleted {
        pods.remove(at: index)
      } else if pods[index].phase != "Failed" {
        pods[index].phase = "Running"
        pods[index].isReady = !pods[index].version.hasPrefix("bad")
        pods[index].wasReady = pods[index].isReady
      }
    }
    guard faults, !pods.isEmpty, chance(5) else { return }
    let index = random.next(below: pods.count)
    switch random.next(below: 3) {
    case 0: (pods[index].phase, pods[index].isReady) = ("Failed", false)
    case 1: pods[index].isReady = false
    default: pods[index].isDeleted = true
    }
  }
}
