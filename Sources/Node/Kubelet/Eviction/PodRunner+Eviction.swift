extension PodRunner {
  /// Whether the pod is meant to keep running.
  var isActive: Bool {
    failure == nil && !isOrphan && !pod.view.metadata.isBeingDeleted
      && !PodPhase.isFinished(pod: pod, observed: observed)
  }

  /// Whether the runtime still has a sandbox of the pod.
  var holdsResources: Bool { !isFinished && !observed.sandboxes.isEmpty }

  /// Measures the pod's use of a resource. Returns nil for a pod that may not be evicted.
  ///
  /// - Parameters:
  ///   - resource: the resource that the node is short of.
  ///   - layers: the size of each container's writable layer, by container ID.
  func evictionCandidate(for resource: EvictionSignal.Resource, layers: [String: FolderUsage]) async
    -> EvictionCandidate?
  {
    guard isActive, !pod.isCritical else { return nil }
    if resource == .memory {
      return EvictionCandidate(
        pod, resource: resource, usage: cgroup.memoryInUse(container: "") ?? 0)
    }
    var usage = observed.containers.compactMap { layers[$0.id] }.reduce(FolderUsage(), +)
    let logs = node.configuration.logDirectory(
      namespace: pod.view.metadata.namespace, name: pod.view.metadata.name, uid: uid)
    // The walk stays on one file system, which leaves out memory-backed volumes.
    for directory in [node.configuration.podDirectory(uid), logs] {
      usage = await usage + DiskSurvey.measure(directory)
    }
    let amount = resource == .inodes ? usage.inodes : usage.bytes
    return EvictionCandidate(pod, resource: resource, usage: Int64(clamping: amount))
  }

  /// Stops the pod without its grace period, and makes it `Failed`.
  func evict(_ reason: PodFailure) {
    guard isActive else { return }
    failure = reason
    terminationDeadline = .now
    event(reason.reason, reason.message, .warning)
    signal.set()
  }

  /// Deletes the containers and logs of an evicted pod, once the API has its final status. Other
  /// finished pods keep both until they are deleted. A full store cannot take the status, and may be
  /// waiting for this space.
  func removeEvictedContainers() async {
    let isReported = pod.view.isTerminal && pod.view.status.reason == "Evicted"
    guard isReported || (isStoreFull && failure?.reason == "Evicted"),
      observed.runningContainers.isEmpty, !observed.sandboxes.isEmpty
    else { return }
    for sandbox in observed.sandboxes {
      let isRemoved = await attempt("removing the sandbox") {
        try await self.node.runtime.removePodSandbox(id: sandbox.id)
      }
      guard isRemoved else { return }
    }
    node.configuration.logs.remove(pods: [uid])
    await node.cgroups.remove(pod: uid)
    signal.set()
  }
}
