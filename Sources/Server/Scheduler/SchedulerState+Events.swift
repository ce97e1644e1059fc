import JSONDocument
import KubernetesClient
import KubernetesCore

/// The transitions for informer events. A nil object has been deleted.
extension SchedulerState {
  mutating func podChanged(_ old: JSONValue?, _ new: JSONValue?, revision: UInt64, now: Int64) {
    guard let new, !CoreV1.Pod(new).isTerminal else {
      if let old, old.meta.uid != new?.meta.uid { podRemoved(old, revision: revision) }
      if let new {
        // A pod that exits with 0 when it is evicted has not done its work.
        let hasSucceeded = CoreV1.Pod(new).status.phase == "Succeeded" && !new.meta.isBeingDeleted
        podRemoved(new, hasSucceeded: hasSucceeded, revision: revision)
      }
      return
    }
    // A relist folds a deletion and a creation under one name into one change.
    if let old, old.meta.uid != new.meta.uid {
      podRemoved(old, revision: revision)
      return podChanged(nil, new, revision: revision, now: now)
    }
    guard CoreV1.Pod(new).spec.nodeName.isEmpty else {
      return boundPodChanged(samples.read(new), revision: revision)
    }
    guard !new.meta.isBeingDeleted,
      new.at("spec", "schedulerName")?.stringValue ?? Self.name == Self.name,
      new.at("spec", "schedulingGates")?.arrayValue?.isEmpty ?? true
    else { return podRemoved(new, revision: revision) }
    let pod = samples.read(new)
    guard assumed[pod.uid] == nil else {
      assumed[pod.uid] = pod
      return
    }
    // Only a change counts: a nomination may have been withdrawn here, and not in the object yet.
    let nominated = CoreV1.Pod(new).status.nominatedNodeName
    let isRenominated = nominated != old.map { CoreV1.Pod($0).status.nominatedNodeName } ?? ""
    if let key = trial?.group, key == pod.group,
      isRenominated || queue[pod.uid]?.schedulesEqually(pod) == false
    {
      abortTrial()
    }
    if isRenominated, nominated.isEmpty {
      if cluster.withdraw(pod.uid) != nil { queue.clusterChanged(revision: revision) }
    } else if isRenominated {
      cluster.nominate(pod, on: nominated)
    }
    queue.add(pod, cause: revision, now: now)
    setMembership(of: pod, .pending, revision: revision)
  }

  private mutating func boundPodChanged(_ pod: SchedulingPod, revision: UInt64) {
    if trial?.involves(pod.uid) == true { abortTrial() }
    queue.remove(pod.uid)
    let wasAssumed = assumed.removeValue(forKey: pod.uid) != nil
    if let node = cluster.withdraw(pod.uid), node != pod.nodeName {
      changed(.room, on: node, revision: revision)
    }
    let old = cluster.add(pod)
    if let old, old.requests != pod.requests || old.nodeName != pod.nodeName {
      changed(.room, on: old.nodeName, revision: revision)
    }
    if let old, old.labels != pod.labels { changed(.labels, on: pod.nodeName, revision: revision) }
    if wasAssumed || old?.isBeingDeleted != pod.isBeingDeleted {
      changed(.neighbours, on: pod.nodeName, revision: revision)
      // One bound pod fewer raises the number that a trial must place.
      if pod.isBeingDeleted, let key = trial?.group, key == pod.group { abortTrial() }
      setMembership(of: pod, pod.isBeingDeleted ? nil : .bound, revision: revision)
    }
  }

  /// Forgets a pod that is gone, has finished or is not this scheduler's to place.
  ///
  /// - Parameter hasSucceeded: The pod still exists, and counts for its PodGroup.
  private mutating func podRemoved(
    _ object: JSONValue, hasSucceeded: Bool = false, revision: UInt64
  ) {
    let uid = object.meta.uid
    let name = CoreV1.Pod(object).spec.schedulingGroup.podGroupName
    let key = name.isEmpty ? nil : ObjectKey(namespace: object.meta.namespace, name: name)
    if trial?.involves(uid) == true || (key != nil && trial?.group == key) { abortTrial() }
    queue.remove(uid)
    assumed[uid] = nil
    for node in [cluster.withdraw(uid), cluster.remove(uid)?.nodeName] {
      if let node { changed(.room, on: node, revision: revision) }
    }
    cluster.gangs.forgetVictim(uid)
    guard let key else { return }
    update(key, revision: revision) {
      $0.set(object, hasSucceeded ? .succeeded : nil, revision: revision)
    }
  }

  private mutating func changed(_ change: SchedulingQueue.Change, on node: String, revision: UInt64)
  {
    let exists = cluster.nodes[node]?.exists ?? false
    queue.clusterChanged(change, revision: revision, node: exists ? node : nil)
  }

  mutating func nodeChanged(_ name: String, _ node: JSONValue?, revision: UInt64 = 0) {
    if let node {
      guard cluster.setNode(node) else { return }
    } else {
      // Its pods no longer repel others, and its domain no longer sets a spread minimum.
      cluster.removeNode(name)
      queue.nodeRemoved(name)
    }
    // A trial must not bind to a node that has since been cordoned or removed.
    if trial?.uses(node: name) == true { abortTrial() }
    changed(.room, on: name, revision: revision)
  }

  mutating func namespaceChanged(_ name: String, _ namespace: JSONValue?, revision: UInt64 = 0) {
    let (old, new) = (cluster.namespaceLabels[name], namespace?.meta.labelObject)
    cluster.namespaceLabels[name] = new
    // The namespace selector of any pod's affinity term may match differently now.
    if new != nil, old != new { queue.clusterChanged(revision: revision) }
  }

  // MARK: Volumes

  mutating func claimChanged(_ key: ObjectKey, _ claim: JSONValue?, revision: UInt64 = 0) {
    cluster.storage.setClaim(key, claim)
    queue.claimChanged(key, revision: revision)
  }

  mutating func volumeChanged(_ name: String, _ volume: JSONValue?, revision: UInt64 = 0) {
    guard cluster.storage.setVolume(name, volume) else { return }
    queue.clusterChanged(revision: revision)
    // The claim's event may have come first, and its pods have found no volume.
    if let claim = volume.flatMap({ VolumeFacts($0).claimKey }) {
      queue.claimChanged(claim, revision: revision)
    }
  }

  mutating func classChanged(_ name: String, _ storageClass: JSONValue?, revision: UInt64 = 0) {
    cluster.storage.classes[name] = storageClass
    queue.clusterChanged(revision: revision)
  }

  mutating func volumeLimitsChanged(_ node: String, _ object: JSONValue?, revision: UInt64 = 0) {
    cluster.storage.setLimits(of: node, object)
    changed(.room, on: node, revision: revision)
  }

  mutating func attachmentChanged(_ old: JSONValue?, _ new: JSONValue?, revision: UInt64 = 0) {
    guard let node = cluster.storage.setAttachment(old, new) else { return }
    changed(.volumes, on: node, revision: revision)
  }

  mutating func driverChanged(_ name: String, _ driver: JSONValue?, revision: UInt64 = 0) {
    cluster.storage.capacities.setDriver(name, driver)
    queue.clusterChanged(revision: revision)
  }

  mutating func capacityChanged(_ key: ObjectKey, _ capacity: JSONValue?, revision: UInt64 = 0) {
    cluster.storage.capacities.setCapacity(key, capacity)
    queue.clusterChanged(revision: revision)
  }

  // MARK: Devices

  mutating func deviceClaimChanged(_ key: ObjectKey, _ claim: JSONValue?, revision: UInt64 = 0) {
    cluster.devices.setClaim(key, claim)
    queue.clusterChanged(.devices, revision: revision)
  }

  mutating func deviceClassChanged(_ name: String, _ object: JSONValue?, revision: UInt64 = 0) {
    cluster.devices.setClass(name, object)
    queue.clusterChanged(.devices, revision: revision)
  }

  mutating func deviceSliceChanged(_ name: String, _ slice: JSONValue?, revision: UInt64 = 0) {
    cluster.devices.setSlice(name, slice)
    queue.clusterChanged(.devices, revision: revision)
  }
}
