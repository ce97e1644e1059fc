import JSONDocument
import KubernetesClient
import KubernetesCore

/// Whether and how pods of a DaemonSet run on single nodes. Pure.
struct DaemonPlacement {
  enum Verdict: Equatable {
    case runs
    /// None is made, but one that is there may stay: its node got a taint that evicts nobody.
    case stays
    case leaves
  }

  /// They count the changes of the template.
  static let generationAnnotation = "deprecated.daemonset.template.generation"
  static let generationLabel = "pod-template-generation"

  private let nodeName: String
  private let nodeSelector: JSONObject
  /// Any one must match; nil: none asked for.
  private let terms: [NodeTerm]?
  private let tolerations: [JSONValue]

  init(_ daemonSet: JSONValue) {
    let spec = daemonSet.at("spec", "template", "spec") ?? [:]
    nodeName = spec["nodeName"]?.stringValue ?? ""
    nodeSelector = spec["nodeSelector"]?.objectValue ?? [:]
    terms = spec.at(
      "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
      "nodeSelectorTerms")?.arrayValue?.map { NodeTerm($0) }
    tolerations = Self.tolerations(spec)
  }

  func verdict(on node: JSONValue) -> Verdict {
    let name = node.meta.name
    let labels = node.meta.labelObject ?? [:]
    if !nodeName.isEmpty, nodeName != name { return .leaves }
    for (key, value) in nodeSelector where labels[key] != value { return .leaves }
    if let terms, !terms.contains(where: { $0.matches(name: name, labels: labels) }) {
      return .leaves
    }
    let borne = (node.at("spec", "taints")?.arrayValue ?? []).filter { taint in
      !tolerations.contains { Toleration.tolerates($0, taint: taint) }
    }
    if borne.contains(where: { $0["effect"] == "NoExecute" }) { return .leaves }
    return borne.contains { $0["effect"] == "NoSchedule" } ? .stays : .runs
  }

  /// Daemons run also where nothing else does.
  private static func tolerations(_ spec: JSONValue) -> [JSONValue] {
    var wanted = [
      ("not-ready", "NoExecute"), ("unreachable", "NoExecute"), ("disk-pressure", "NoSchedule"),
      ("memory-pressure", "NoSchedule"), ("pid-pressure", "NoSchedule"),
      ("unschedulable", "NoSchedule"),
    ]
    if spec["hostNetwork"] == true { wanted.append(("network-unavailable", "NoSchedule")) }
    var tolerations = spec["tolerations"]?.arrayValue ?? []
    for (key, effect) in wanted {
      let toleration: JSONValue = [
        "key": .string("node.kubernetes.io/\(key)"), "operator": "Exists",
        "effect": .string(effect),
      ]
      // The template's own is replaced, because its `tolerationSeconds` would get the pod evicted.
      let own = tolerations.firstIndex { other in
        ["key", "operator", "effect"].allSatisfy { other[$0] == toleration[$0] }
      }
      if let own { tolerations[own] = toleration } else { tolerations.append(toleration) }
    }
    return tolerations
  }

  /// The template of the pods on one node: the scheduler places them there and nowhere else.
  static func template(of daemonSet: JSONValue, node: String, hash: String) -> JSONValue {
    var template = daemonSet.at("spec", "template") ?? [:]
    let spec = template["spec"] ?? [:]
    template.set(.array(tolerations(spec)), at: "spec", "tolerations")
    template.set(
      [["matchFields": [["key": "metadata.name", "operator": "In", "values": [.string(node)]]]]],
      at: "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
      "nodeSelectorTerms")
    template.set(.string(hash), at: "metadata", "labels", RevisionHistory.hashLabel)
    if let generation = daemonSet.meta.annotation(generationAnnotation) {
      template.set(.string(generation), at: "metadata", "labels", generationLabel)
    }
    return template
  }

  /// The node that a pod is on, or is meant for.
  static func node(of pod: JSONValue) -> String? {
    let bound = CoreV1.Pod(pod).spec.nodeName
    if !bound.isEmpty { return bound }
    let terms =
      pod.at(
        "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
        "nodeSelectorTerms")?.arrayValue ?? []
    for expression in terms.flatMap({ $0["matchFields"]?.arrayValue ?? [] })
    where expression["key"] == "metadata.name" {
      return expression["values"]?[0]?.stringValue
    }
    return nil
  }
}
