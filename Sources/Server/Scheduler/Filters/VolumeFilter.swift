import JSONDocument
import KubernetesClient
import KubernetesCore

/// Where a pod's claims let it go, and what has to be done for them. The reasons are upstream's.
struct VolumeFilter {
  private struct Waiting {
    var claim: ClaimFacts
    /// What was decided before, if anything.
    var target: VolumeStep.Target?
    /// Volumes that are there and may serve it.
    var candidates: [JSONValue]
    var storageClass: JSONValue
    /// The nodes with space to provision it; nil if its driver publishes no capacity.
    var nodesWithSpace: NodeSelectorSet?
  }

  private struct Shortage: Error {
    var reason: String
  }

  /// What keeps the pod off every node.
  private(set) var problem: String?
  private var bound: [VolumeFacts] = []
  private var waiting: [Waiting] = []
  /// The uids of pods that have a claim to themselves which this one names, too.
  private var holders: Set<String> = []
  private var attachments: Set<StorageSnapshot.Attachment> = []
  private let storage: StorageSnapshot

  /// Nil: the pod has no claims.
  init?(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    guard !pod.claims.isEmpty else { return nil }
    // Two volumes may name one claim, which still needs only one PersistentVolume.
    var names: Set<String> = []
    let claims = ClaimFacts.claims(of: pod.object).filter { names.insert($0.name).inserted }
    storage = cluster.storage
    attachments = Set(pod.claims.compactMap(storage.attachment))
    var lostVolume: String?
    for (name, isEphemeral) in claims {
      let key = ObjectKey(namespace: pod.key.namespace, name: name)
      guard let claim = storage.claims[key] else {
        problem =
          isEphemeral
          ? "waiting for ephemeral volume controller to create the persistentvolumeclaim \"\(name)\""
          : "persistentvolumeclaim \"\(name)\" not found"
        return
      }
      let facts = ClaimFacts(claim)
      problem = Self.problem(facts, pod, isEphemeral: isEphemeral)
      if problem != nil { return }
      if facts.isForOnePod { holders.formUnion(cluster.users(of: key, except: pod.uid)) }
      if facts.isBound {
        if let volume = storage.volumes[facts.volumeName] {
          bound.append(VolumeFacts(volume))
        } else {
          lostVolume = lostVolume ?? facts.volumeName
        }
        continue
      }
      guard facts.volumeName.isEmpty, let storageClass = storage.classes[facts.className],
        storageClass["volumeBindingMode"] == "WaitForFirstConsumer"
      else {
        problem = "pod has unbound immediate PersistentVolumeClaims"
        return
      }
      waiting.append(Self.waiting(facts, storageClass, storage))
    }
    // The smallest claim chooses first, as in upstream's binder.
    waiting.sort { $0.claim.size < $1.claim.size }
    problem = lostVolume.map { "persistentvolume \"\($0)\" not found" }
  }

  private static func problem(
    _ claim: ClaimFacts, _ pod: SchedulingPod, isEphemeral: Bool
  ) -> String? {
    let (key, name) = (claim.claim.key, claim.claim.meta.name)
    if claim.phase == "Lost" {
      return "persistentvolumeclaim \"\(name)\" bound to non-existent persistentvolume "
        + "\"\(claim.volumeName)\""
    }
    if claim.claim.meta.isBeingDeleted {
      return "persistentvolumeclaim \"\(name)\" is being deleted"
    }
    if isEphemeral, !claim.isOwned(by: pod.object) {
      return "PVC \(key) was not created for pod \(pod.key) (pod is not owner)"
    }
    return nil
  }

  private static func waiting(
    _ claim: ClaimFacts, _ storageClass: JSONValue, _ storage: StorageSnapshot
  ) -> Waiting {
    let target =
      claim.selectedNode.map { VolumeStep.Target.node($0) }
      ?? storage.assumption(claim.claim.key)
    let candidates: [JSONValue] =
      switch target {
      // What was decided needs no choice any more.
      case .node: []
      case .volume(let name): storage.volumes[name].map { [$0] } ?? []
      case nil: storage.candidates(for: claim)
      }
    return Waiting(
      claim: claim, target: target, candidates: candidates, storageClass: storageClass,
      nodesWithSpace: storage.capacities.nodes(
        withSpaceFor: claim, provisioner: storageClass["provisioner"]?.stringValue ?? ""))
  }

  static let heldByOther =
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already "
    + "in-use by another pod"

  /// - Parameter gone: pods that have left the node already.
  func obstacles(_ node: SchedulingNode, without gone: [SchedulingPod] = []) -> [Obstacle] {
    if !holders.isSubset(of: gone.map(\.uid)) {
      return [Obstacle(Self.heldByOther, mayYield: true)]
    }
    if !storage.hasRoom(for: attachments, on: node) {
      return [Obstacle("node(s) exceed max volume count", mayYield: true)]
    }
    return reasons(node).map { Obstacle($0) }
  }

  /// What keeps the pod off a node and stays, whichever other pods leave.
  func reasons(_ node: SchedulingNode) -> [String] {
    if let problem { return [problem] }
    var reasons: [String] = []
    if !bound.allSatisfy({ $0.isReachable(node: node.name, labels: node.labels) }) {
      reasons.append("node(s) didn't match PersistentVolume's node affinity")
    }
    if case .failure(let shortage) = targets(node) { reasons.append(shortage.reason) }
    if reasons.isEmpty, !isInZone(node) {
      reasons.append("node(s) had no available volume zone")
    }
    return reasons
  }

  /// The labels by which volumes say where they are, old ones with those that have taken their place.
  private static let places = [
    SpreadConstraint.zone: SpreadConstraint.zone,
    "topology.kubernetes.io/region": "topology.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone": SpreadConstraint.zone,
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
  ]

  private func isInZone(_ node: SchedulingNode) -> Bool {
    // A node that does not say where it is may be anywhere.
    guard Self.places.keys.contains(where: { node.labels[$0] != nil }) else { return true }
    return bound.allSatisfy { volume in
      (volume.volume.meta.labelObject ?? [:]).allSatisfy { label, value in
        guard let current = Self.places[label] else { return true }
        // A volume may be in several.
        let zones = (value.stringValue ?? "").replacing("__", with: ",").split(separator: ",")
        let place = (node.labels[label] ?? node.labels[current])?.stringValue ?? ""
        return zones.isEmpty || zones.contains { $0 == place }
      }
    }
  }

  /// What is still to be written before the pod can go to the node; nil: all is bound.
  func steps(_ node: SchedulingNode) -> [VolumeStep]? {
    guard !waiting.isEmpty, case .success(let targets) = targets(node) else { return nil }
    return zip(waiting, targets).compactMap { waiting, target in
      waiting.target == nil ? VolumeStep(claim: waiting.claim.claim.key, target: target) : nil
    }
  }

  /// For each waiting claim what serves it on the node.
  private func targets(_ node: SchedulingNode) -> Result<[VolumeStep.Target], Shortage> {
    let noVolume = Shortage(reason: "node(s) didn't find available persistent volumes to bind")
    var taken: Set<String> = []
    var targets: [VolumeStep.Target] = []
    for waiting in waiting {
      switch waiting.target {
      case .node(let name):
        guard name == node.name else { return .failure(noVolume) }
        targets.append(.node(name))
      case .volume(let name):
        guard
          waiting.candidates.contains(where: {
            VolumeFacts($0).isReachable(node: node.name, labels: node.labels)
          })
        else { return .failure(noVolume) }
        targets.append(.volume(name))
      case nil:
        let free = waiting.candidates.filter { !taken.contains($0.meta.name) }
        if let volume = VolumeMatching.find(
          for: waiting.claim, among: free,
          isReachable: { $0.isReachable(node: node.name, labels: node.labels) })
        {
          taken.insert(volume.meta.name)
          targets.append(.volume(volume.meta.name))
        } else if Self.mayProvision(waiting.storageClass, on: node) {
          guard waiting.nodesWithSpace?.matches(node.labels) ?? true else {
            return .failure(Shortage(reason: "node(s) did not have enough free storage"))
          }
          targets.append(.node(node.name))
        } else {
          return .failure(noVolume)
        }
      }
    }
    return .success(targets)
  }

  private static func mayProvision(_ storageClass: JSONValue, on node: SchedulingNode) -> Bool {
    let provisioner = storageClass["provisioner"]?.stringValue ?? ""
    guard !provisioner.isEmpty, provisioner != VolumeProvisioner.none else { return false }
    guard let topologies = storageClass["allowedTopologies"]?.arrayValue, !topologies.isEmpty else {
      return true
    }
    return topologies.contains { term in
      let expressions = term["matchLabelExpressions"]?.arrayValue ?? []
      guard !expressions.isEmpty else { return false }
      return expressions.allSatisfy { expression in
        let values = (expression["values"]?.arrayValue ?? []).compactMap(\.stringValue)
        return node.labels[expression["key"]?.stringValue ?? ""]?.stringValue
          .map(values.contains) ?? false
      }
    }
  }
}
