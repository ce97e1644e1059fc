import JSONDocument
import KubernetesCore

// The deletions of the built-in controllers, other than the garbage collector and the workloads'.
extension Cascade {
  mutating func react(toDeletionOf reference: ObjectReference) {
    let name = reference.name ?? ""
    let isUncertain = deletions[reference]?.isUncertain == true
    let cause = "\(reference) is deleted"
    switch reference.resource {
    case "persistentvolumeclaims": reclaimVolume(of: reference, isUncertain: isUncertain)
    case "persistentvolumes":
      let facts = VolumeFacts(self[reference])
      if facts.reclaimPolicy != "Retain", !isLostThroughItsClaim(facts) {
        lostData[reference] = "its reclaim policy is \(facts.reclaimPolicy)"
      }
    case "nodes": delete(pods(on: name), because: cause, isUncertain: isUncertain)
    case "services":
      delete([reference.sibling("endpoints", name)], because: cause, isUncertain: isUncertain)
    case "serviceaccounts":
      let tokens = all("secrets").filter {
        let secret = CoreV1.Secret(self[$0])
        return $0.namespace == reference.namespace
          && secret.type == "kubernetes.io/service-account-token"
          && secret.metadata.annotation("kubernetes.io/service-account.name") == name
      }
      delete(tokens, because: cause, isUncertain: isUncertain)
    default: break
    }
  }

  mutating func react(toWriteOf reference: ObjectReference) {
    switch reference.resource {
    case "persistentvolumes":
      let facts = VolumeFacts(self[reference])
      guard facts.reclaimPolicy != "Retain", !facts.claimUID.isEmpty,
        claim(of: facts).map({ self[$0].meta.uid }) != facts.claimUID
      else { return }
      delete([reference], because: "its claim is gone", isUncertain: false)
    case "nodes": evictPods(from: reference)
    default: reconcileWorkload(reference)
    }
  }

  // MARK: Volumes

  private mutating func reclaimVolume(of claim: ObjectReference, isUncertain: Bool) {
    let name = ClaimFacts(self[claim]).volumeName
    guard !name.isEmpty else { return }
    let volume = ObjectReference.volume(name)
    guard let facts = objects[volume].map(VolumeFacts.init) else {
      if before.withheldResources.contains(volume.resource) {
        lostData[claim] = "you may not read its volume \(name), whose reclaim policy may be Delete"
      }
      return
    }
    guard facts.reclaimPolicy != "Retain", facts.isKept(for: self[claim]) else { return }
    let isLater = deletions[claim]?.cause == nil || !before.existedAtTarget(claim)
    if isLater, before.existedAtTarget(volume), deletions[volume] == nil {
      kept[volume] = "its reclaim policy becomes Retain before \(claim) is deleted"
      return retainedVolumes.append(volume)
    }
    lostData[claim] = "its volume \(name) has the reclaim policy \(facts.reclaimPolicy)"
    delete([volume], because: "its claim \(claim) is deleted", isUncertain: isUncertain)
  }

  private func claim(of volume: VolumeFacts) -> ObjectReference? {
    volume.claimKey.map {
      ObjectReference(resource: "persistentvolumeclaims", namespace: $0.namespace, name: $0.name)
    }
  }

  private func isLostThroughItsClaim(_ volume: VolumeFacts) -> Bool {
    claim(of: volume).flatMap { lostData[$0] } != nil
  }

  // MARK: Nodes

  private func pods(on node: String) -> [ObjectReference] {
    all("pods").filter { CoreV1.Pod(self[$0]).spec.nodeName == node }
  }

  /// Follows a new NoExecute taint, and labels that a DaemonSet no longer selects.
  private mutating func evictPods(from reference: ObjectReference) {
    let (old, new) = (CoreV1.Node(before.present[reference] ?? .null), CoreV1.Node(self[reference]))
    let taints = new.spec.taints.filter {
      $0.effect == "NoExecute" && !old.spec.taints.contains($0)
    }
    for pod in pods(on: new.metadata.name) {
      let lasting = CoreV1.Pod(self[pod]).spec.tolerations.filter { $0.tolerationSeconds == nil }
      for taint in taints
      where !lasting.contains(where: { Toleration.tolerates($0.json, taint: taint.json) }) {
        delete([pod], because: "\(reference) gets the taint \(taint.key)", isUncertain: false)
      }
      if let owner = controller(of: pod), owner.resource == "daemonsets.apps",
        !Self.selects(AppsV1.DaemonSet(self[owner]).spec.template.spec, new)
      {
        delete([pod], because: "\(owner) no longer selects \(reference)", isUncertain: false)
      }
    }
  }

  private static func selects(_ spec: CoreV1.PodSpec, _ node: CoreV1.Node) -> Bool {
    let labels = node.metadata.labelObject ?? [:]
    let terms = spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution
      .nodeSelectorTerms
    let matches = terms.contains {
      NodeTerm($0.json).matches(name: node.metadata.name, labels: labels)
    }
    return spec.nodeSelector.object.allSatisfy { labels[$0.0] == $0.1 }
      && (terms.isEmpty || matches)
  }
}
