import APIRegistry
import JSONDocument

/// Taints a new node as not ready, so that no pod is scheduled before its conditions are known.
final class TaintNodesByConditionPlugin: MutatingAdmission {
  let name: String = "TaintNodesByCondition"

  func mutates(_ target: AdmissionTarget) -> Bool { target.matches(.create, "nodes") }

  func mutate(_ node: inout JSONValue, _ request: AdmissionRequest) {
    let key = "node.kubernetes.io/not-ready"
    var taints = node.at("spec", "taints")?.arrayValue ?? []
    guard !taints.contains(where: { $0["key"]?.stringValue == key }) else { return }
    taints.append(["key": .string(key), "effect": "NoSchedule"])
    node.set(.array(taints), at: "spec", "taints")
  }
}
