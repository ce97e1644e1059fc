import JSONDocument
import KubernetesClient
import KubernetesCore

/// What makes a pod the next to be deleted, weightiest first; smaller goes first. The order is
/// upstream's.
struct DeletionRank: Comparable {
  /// Those to delete first come first: what serves least is missed least.
  static func sorted(_ pods: [JSONValue], siblingsOnNode: [String: Int] = [:]) -> [JSONValue] {
    pods.map { (DeletionRank($0, siblings: siblingsOnNode), $0) }
      .sorted { $0.0 < $1.0 }
      .map(\.1)
  }

  private var isAssigned: Bool
  private var phase: Int
  private var isReady: Bool
  private var cost: Int64
  /// Negative: more siblings on the node go first.
  private var negativeSiblings: Int
  private var readyAge: Int64
  private var negativeRestarts: Int64
  /// The newest goes first.
  private var negativeCreation: Int64

  private init(_ pod: JSONValue, siblings: [String: Int]) {
    let facts = CoreV1.Pod(pod)
    isAssigned = !facts.spec.nodeName.isEmpty
    phase =
      switch facts.status.phase {
      case "Running": 2
      case "Unknown": 1
      default: 0
      }
    isReady = facts.isReady
    cost =
      pod.meta.annotation("controller.kubernetes.io/pod-deletion-cost").flatMap { Int64($0) } ?? 0
    negativeSiblings = -(siblings[facts.spec.nodeName] ?? 0)
    // A pod that became ready later has served for a shorter time.
    readyAge = -(facts.readySince?.seconds ?? 0)
    negativeRestarts = -max(0, facts.restarts)
    negativeCreation = -(pod.meta.creationTimestamp?.seconds ?? 0)
  }

  static func < (left: Self, right: Self) -> Bool {
    if left.isAssigned != right.isAssigned { return !left.isAssigned }
    if left.phase != right.phase { return left.phase < right.phase }
    if left.isReady != right.isReady { return !left.isReady }
    if left.cost != right.cost { return left.cost < right.cost }
    if left.negativeSiblings != right.negativeSiblings {
      return left.negativeSiblings < right.negativeSiblings
    }
    if left.readyAge != right.readyAge { return left.readyAge < right.readyAge }
    if left.negativeRestarts != right.negativeRestarts {
      return left.negativeRestarts < right.negativeRestarts
    }
    return left.negativeCreation < right.negativeCreation
  }
}
