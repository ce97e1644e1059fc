import JSONDocument
import KubernetesClient
import KubernetesCore

/// The claims of a StatefulSet's pods, and who owns them.
extension StatefulPod {
  enum ClaimStep: Equatable {
    case create(JSONValue)
    /// Its owners change.
    case update(JSONValue)
  }

  private var templates: [JSONValue] {
    statefulSet.at("spec", "volumeClaimTemplates")?.arrayValue ?? []
  }

  /// The volumes of a pod that are claims.
  func claimVolumes(_ ordinal: Int) -> [JSONValue] {
    templates.map { template in
      [
        "name": .string(template.meta.name),
        "persistentVolumeClaim": ["claimName": .string(claimKey(template, ordinal).name)],
      ]
    }
  }

  private func claimKey(_ template: JSONValue, _ ordinal: Int) -> ObjectKey {
    ObjectKey(
      namespace: statefulSet.meta.namespace, name: "\(template.meta.name)-\(name(ordinal))")
  }

  /// Whether a claim is, by its name, one of this set.
  func isClaim(_ name: String) -> Bool {
    templates.contains { template in
      let prefix = "\(template.meta.name)-"
      return name.hasPrefix(prefix) && ordinal(ofName: String(name.dropFirst(prefix.count))) != nil
    }
  }

  /// The claims that a pod needs and which are not there yet.
  ///
  /// - Parameter find: the claims that there are.
  func missingClaims(_ ordinal: Int, _ find: (ObjectKey) -> JSONValue?) -> [JSONValue] {
    let selected = statefulSet.at("spec", "selector", "matchLabels")?.stringMembers ?? [:]
    return templates.compactMap { template in
      let key = claimKey(template, ordinal)
      guard find(key) == nil else { return nil }
      var claim = template
      claim["apiVersion"] = "v1"
      claim["kind"] = "PersistentVolumeClaim"
      claim["status"] = nil
      claim.set(.string(key.name), at: "metadata", "name")
      claim.set(.string(key.namespace), at: "metadata", "namespace")
      claim.set(
        JSONValue(strings: template.meta.labels.dictionary.merging(selected) { $1 }), at: "metadata",
        "labels")
      if deletesClaims("whenDeleted") {
        claim.set(
          [PodOwnerKind.statefulSet.reference(to: statefulSet).json], at: "metadata",
          "ownerReferences")
      }
      return claim
    }
  }

  /// Whether a pod that is to be made would get a claim that goes: one that is being deleted, or
  /// that belongs to the last pod of this number and goes after it.
  func hasLeavingClaim(_ ordinal: Int, _ find: (ObjectKey) -> JSONValue?) -> Bool {
    templates.contains { template in
      guard let claim = find(claimKey(template, ordinal)) else { return false }
      return claim.meta.isBeingDeleted
        || claim.meta.ownerReferences.contains { isPod($0, named: name(ordinal)) }
    }
  }

  /// What is to be done for the claims of a pod that is there: it may wait for one, and the policy
  /// of retention may have changed since they were made.
  func claimSteps(_ pod: JSONValue, _ find: (ObjectKey) -> JSONValue?) -> [ClaimStep] {
    guard !templates.isEmpty, let ordinal = ordinal(of: pod) else { return [] }
    let isWanted = wanted.contains(ordinal)
    // Its claims are the next pod's, unless they go with it.
    if isWanted, pod.meta.isBeingDeleted { return [] }
    var steps: [ClaimStep] = []
    if isWanted, CoreV1.Pod(pod).status.phase == "Pending" {
      steps = missingClaims(ordinal, find).map { .create($0) }
    }
    for template in templates {
      guard var claim = find(claimKey(template, ordinal)), !claim.meta.isBeingDeleted,
        let owners = newOwners(of: claim, pod: pod, isWanted: isWanted)
      else { continue }
      claim.set(
        owners.isEmpty ? nil : .array(owners.map(\.json)), at: "metadata", "ownerReferences")
      steps.append(.update(claim))
    }
    return steps
  }

  /// Returns the claims of a pod that exist already.
  func existingClaims(_ ordinal: Int, _ find: (ObjectKey) -> JSONValue?) -> [JSONValue] {
    templates.compactMap { find(claimKey($0, ordinal)) }
  }

  /// Returns whether a `Delete` retention policy cannot apply to a claim, because it belongs to
  /// another controller or to an earlier StatefulSet of the same name.
  func hasConflictingController(_ claim: JSONValue) -> Bool {
    guard deletesClaims("whenDeleted") || deletesClaims("whenScaled") else { return false }
    return claim.meta.ownerReferences.contains { owner in
      if owner.kind == "StatefulSet", owner.group == "apps", owner.name == statefulSet.meta.name {
        return owner.uid != statefulSet.meta.uid
      }
      let isMember = owner.kind == "Pod" && owner.group.isEmpty && ordinal(ofName: owner.name) != nil
      return owner.isController && !isMember
    }
  }

  /// By `persistentVolumeClaimRetentionPolicy`; nil: the claim has these owners.
  private func newOwners(of claim: JSONValue, pod: JSONValue, isWanted: Bool)
    -> [OwnerReference]?
  {
    let old = claim.meta.ownerReferences
    let ours = old.filter {
      isPod($0, named: pod.meta.name)
        || $0.kind == "StatefulSet" && $0.group == "apps" && $0.name == statefulSet.meta.name
    }
    // Of a set or a pod that is gone: the garbage collector decides.
    guard ours.allSatisfy({ $0.uid == statefulSet.meta.uid || $0.uid == pod.meta.uid }) else {
      return nil
    }
    var owners = old.filter { !ours.contains($0) }
    // What somebody else controls stays with them.
    if !owners.contains(where: \.isController) {
      if !isWanted, deletesClaims("whenScaled") {
        owners.append(OwnerReference(controlledBy: pod, apiVersion: "v1", kind: "Pod"))
      } else if deletesClaims("whenDeleted") {
        owners.append(PodOwnerKind.statefulSet.reference(to: statefulSet))
      }
    }
    return Set(owners) == Set(old) ? nil : owners
  }

  private func isPod(_ owner: OwnerReference, named name: String) -> Bool {
    owner.kind == "Pod" && owner.group.isEmpty && owner.name == name
  }

  private func deletesClaims(_ occasion: String) -> Bool {
    statefulSet.at("spec", "persistentVolumeClaimRetentionPolicy", occasion) == "Delete"
  }
}
