import JSONDocument
import KubernetesClient
import KubernetesCore

@testable import ControllerManager

/// A Deployment with ReplicaSets that do what they are told at once, to walk plans to their end.
struct DeploymentWalk {
  var deployment: JSONValue
  var replicaSets: [JSONValue] = []
  var now = Timestamp(microseconds: 1_700_000_000_000_000)
  var statusNotes: [String] = []

  init(replicas: Int, image: String = "v1", strategy: JSONValue = [:]) {
    deployment = [
      "metadata": ["name": "web", "namespace": "n", "uid": "d", "generation": 1],
      "spec": [
        "replicas": JSONValue(replicas), "selector": ["matchLabels": ["app": "web"]],
        "strategy": strategy,
        "template": [
          "metadata": ["labels": ["app": "web"]],
          "spec": ["containers": [["name": "c", "image": .string(image)]]],
        ],
      ],
    ]
  }

  var planner: DeploymentPlanner {
    DeploymentPlanner(deployment: deployment, replicaSets: replicaSets, now: now)
  }

  mutating func edit(_ value: JSONValue, _ path: String...) {
    deployment.set(value, path: ArraySlice(["spec"] + path))
    deployment.set(.int(deployment.meta.generation + 1), at: "metadata", "generation")
  }

  mutating func setImage(_ image: String) {
    edit([["name": "c", "image": .string(image)]], "template", "spec", "containers")
  }

  /// Carries out one plan; false where it asks for nothing but the status.
  mutating func step() -> Bool {
    var acted = false
    for action in planner.plan() {
      switch action {
      case .createReplicaSet(var replicaSet):
        acted = true
        replicaSet.set(.string(replicaSet.meta.name), at: "metadata", "uid")
        replicaSet.set(
          .string("2026-01-01T00:00:\(10 + replicaSets.count)Z"), at: "metadata",
          "creationTimestamp")
        replicaSets.append(replicaSet)
      case .patchReplicaSet(let name, let patch, _):
        acted = true
        guard let position = replicaSets.firstIndex(where: { $0.meta.name == name }) else {
          continue
        }
        for (key, value) in patch.at("metadata", "annotations")?.objectValue ?? [:] {
          replicaSets[position].set(value, at: "metadata", "annotations", key)
        }
        if let replicas = patch.at("spec", "replicas") {
          replicaSets[position].set(replicas, at: "spec", "replicas")
        }
      case .deleteReplicaSet(let name):
        acted = true
        replicaSets.removeAll { $0.meta.name == name }
      case .updateStatus(let status, let revision):
        deployment["status"] = status
        if let revision {
          deployment.set(
            .string(String(revision)), at: "metadata", "annotations", DeploymentKeys.revision)
        }
      case .rollBack(let changed, _, _, _):
        acted = true
        deployment = changed
      }
    }
    return acted
  }

  /// The ReplicaSets make what they should; `ready` of them are up.
  mutating func settle(ready: (JSONValue) -> Int64 = { $0.at("spec", "replicas")?.intValue ?? 0 }) {
    for position in replicaSets.indices {
      let wanted = replicaSets[position].at("spec", "replicas")?.intValue ?? 0
      let up = min(wanted, ready(replicaSets[position]))
      replicaSets[position]["status"] = [
        "replicas": .int(wanted), "readyReplicas": .int(up), "availableReplicas": .int(up),
      ]
    }
  }

  var sizes: [Int64] { replicaSets.map { $0.at("spec", "replicas")?.intValue ?? 0 } }
  func condition(_ type: String) -> JSONValue? {
    Conditions.find(type, in: deployment["status"])
  }

  /// Steps and settles until nothing is left to do; the sizes seen.
  mutating func finish() -> [[Int64]] {
    var seen: [[Int64]] = []
    for _ in 0..<100 {
      if !step() {
        settle()
        if !step() { break }
      }
      seen.append(sizes)
      settle()
    }
    return seen
  }
}
