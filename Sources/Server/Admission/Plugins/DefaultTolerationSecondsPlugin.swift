import APIRegistry
import JSONDocument

/// Adds tolerations for not-ready and unreachable nodes to a pod that has none.
final class DefaultTolerationSecondsPlugin: MutatingAdmission {
  let name: String = "DefaultTolerationSeconds"

  private let defaults: [(key: String, seconds: Int64)]

  init(_ tolerations: DefaultTolerations) {
    defaults = [
      ("node.kubernetes.io/not-ready", tolerations.notReadySeconds),
      ("node.kubernetes.io/unreachable", tolerations.unreachableSeconds),
    ]
  }

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "pods") || target.matches(.update, "pods")
  }

  func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) {
    var tolerations = pod.at("spec", "tolerations")?.arrayValue ?? []
    let count = tolerations.count
    for (key, seconds) in defaults {
      let isTolerated = tolerations.contains { toleration in
        let name = toleration["key"]?.stringValue ?? ""
        let effect = toleration["effect"]?.stringValue ?? ""
        return (name == key || name.isEmpty) && (effect == "NoExecute" || effect.isEmpty)
      }
      guard !isTolerated else { continue }
      tolerations.append([
        "key": .string(key), "operator": "Exists", "effect": "NoExecute",
        "tolerationSeconds": .int(seconds),
      ])
    }
    // Setting an equal list would stop the spec from being shared with the stored pod.
    if tolerations.count > count { pod.set(.array(tolerations), at: "spec", "tolerations") }
  }
}

/// The time for which a pod stays on a failed node unless it has a toleration of its own.
package struct DefaultTolerations: Sendable {
  let notReadySeconds: Int64
  let unreachableSeconds: Int64

  package init(notReadySeconds: Int64 = 300, unreachableSeconds: Int64 = 300) {
    self.notReadySeconds = notReadySeconds
    self.unreachableSeconds = unreachableSeconds
  }
}
