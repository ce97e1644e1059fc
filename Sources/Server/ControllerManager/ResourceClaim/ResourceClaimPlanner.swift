import JSONDocument
import KubernetesClient
import KubernetesCore

/// The claims of devices that are made for pods, and what becomes of claims when their pods are through.
/// Pure.
enum ResourceClaimPlanner {
  /// On a claim: the entry of its pod's `spec.resourceClaims` that it was made for.
  static let entryAnnotation = "resource.kubernetes.io/pod-claim-name"

  /// An entry of a pod for which a claim is made of a template.
  struct Entry: Equatable {
    var name: String
    var template: String
  }

  /// The entries whose claims the pod's status does not name yet.
  static func missing(_ pod: JSONValue) -> [Entry] {
    guard !pod.meta.isBeingDeleted, !CoreV1.Pod(pod).isTerminal else { return [] }
    let known = pod.at("status", "resourceClaimStatuses")?.arrayValue ?? []
    return (pod.at("spec", "resourceClaims")?.arrayValue ?? []).compactMap { entry in
      guard let name = entry["name"]?.stringValue,
        let template = entry["resourceClaimTemplateName"]?.stringValue,
        !known.contains(where: { $0["name"]?.stringValue == name })
      else { return nil }
      return Entry(name: name, template: template)
    }
  }

  /// Upstream's figure; five letters follow.
  private static let longestPrefix = 57

  /// Of long names both parts stay, each cut by its share.
  private static func prefix(_ pod: String, _ entry: String) -> String {
    let prefix = "\(pod)-\(entry)-"
    let length = prefix.utf8.count
    guard length > longestPrefix else { return prefix }
    func cut(_ name: String) -> String {
      let share = max(1, name.utf8.count * longestPrefix / length)
      return String(decoding: name.utf8.prefix(share), as: UTF8.self)
    }
    return "\(cut(pod))-\(cut(entry))"
  }

  static func claim(for pod: JSONValue, _ entry: Entry, template: JSONValue) -> JSONValue {
    var annotations = template.at("spec", "metadata", "annotations")?.stringMembers ?? [:]
    annotations[entryAnnotation] = entry.name
    var metadata: JSONValue = [
      "generateName": .string(prefix(pod.meta.name, entry.name)),
      "namespace": .string(pod.meta.namespace), "annotations": JSONValue(strings: annotations),
      "ownerReferences": [OwnerReference(controlledBy: pod, apiVersion: "v1", kind: "Pod").json],
    ]
    metadata["labels"] = template.at("spec", "metadata", "labels")
    return [
      "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": metadata,
      "spec": template.at("spec", "spec") ?? [:],
    ]
  }

  enum Step: Equatable {
    /// Another status: pods that are through are no users any more, and without users a claim has no
    /// devices.
    case setStatus(JSONValue)
    /// Nothing of it is in use, and it is to go.
    case release
    /// It was made for a pod that is through.
    case delete
  }

  /// What happens next to a claim; nil: nothing.
  ///
  /// - Parameter isUser: whether the pod of a name and uid is there and has not ended.
  static func step(_ claim: JSONValue, isUser: (_ name: String, _ uid: String) -> Bool) -> Step? {
    let users = claim.at("status", "reservedFor")?.arrayValue ?? []
    let left = users.filter { user in
      // Of others than pods nothing is known.
      user["resource"] != "pods" || !(user["apiGroup"]?.stringValue ?? "").isEmpty
        || isUser(user["name"]?.stringValue ?? "", user["uid"]?.stringValue ?? "")
    }
    if left.count < users.count {
      var status = claim["status"] ?? [:]
      status["reservedFor"] = left.isEmpty ? nil : .array(left)
      if left.isEmpty { (status["allocation"], status["devices"]) = (nil, nil) }
      return .setStatus(status)
    }
    let isAllocated = claim.at("status", "allocation") != nil
    if isAllocated, left.isEmpty, claim.meta.isBeingDeleted { return .setStatus([:]) }
    // The scheduler puts the finalizer there before it gives devices: it may be about to.
    if !isAllocated, claim.meta.isBeingDeleted,
      claim.meta.finalizers.contains(DeviceClaims.finalizer)
    {
      return .release
    }
    guard left.isEmpty, !claim.meta.isBeingDeleted, let owner = claim.meta.controller,
      owner.kind == "Pod", owner.group.isEmpty, !isUser(owner.name, owner.uid)
    else { return nil }
    return .delete
  }
}
