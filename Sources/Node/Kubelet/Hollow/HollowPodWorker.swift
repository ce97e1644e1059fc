import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging

/// Simulates the pods of one node with a kubelet's requests, one pod at a time.
struct HollowPodWorker: Sendable {
  private let pods: Informer
  private let client: any KubernetesClient
  private let hostIP: String
  private let addresses: HollowAddresses
  private let objects: ReferencedObjects
  private let queue: WorkQueue<ObjectKey> = WorkQueue()

  /// - Parameter pods: The informer of the node's pods, which must not run yet.
  init(pods: Informer, client: any KubernetesClient, hostIP: String, addresses: HollowAddresses) {
    (self.pods, self.client, self.hostIP, self.addresses) = (pods, client, hostIP, addresses)
    objects = ReferencedObjects(client: client)
    pods.addHandler { [queue] in queue.add($0.key, cause: $0.revision) }
  }

  /// Runs until cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      group.addTask { await objects.run { _ in } }
      await Controller(name: "hollow-pods", queue: queue, workers: 1, reconcile: reconcile).run()
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let pod = pods[key].map(CoreV1.Pod.init(_:)) else {
      await objects.forget(key.description)
      return nil
    }
    if pod.isActive {
      for reference in PodSpecification(pod.json).volumeReferences {
        _ = try await objects.object(reference, for: key.description)
      }
    }
    let step = HollowPod.kubeletStep(pod, now: .now, hostIP: hostIP) {
      addresses.take(hostIP: hostIP)
    }
    do {
      switch step {
      case .nothing: break
      case .wait(let milliseconds): return .after(milliseconds: milliseconds)
      case .report(let status):
        let changes = StatusPatch.make(from: pod.status.json, to: status)
        _ = try await client.patch(
          .pods, namespace: key.namespace, name: key.name,
          patch: ["metadata": ["uid": .string(pod.metadata.uid)], "status": changes],
          type: .strategicMerge, subresource: "status")
      case .remove:
        try await client.delete(
          .pods, namespace: key.namespace, name: key.name,
          options: DeleteOptions(gracePeriodSeconds: 0, preconditionUID: pod.metadata.uid))
      }
    } catch let status as APIStatus where status.code == 404 || status.code == 409 {
      // The pod was deleted or replaced, which the watch reports.
    }
    return nil
  }
}

extension HollowPod {
  /// Like `step`, with the two further reports of a kubelet: ContainerCreating before a pod runs,
  /// and a terminal phase before it is removed.
  static func kubeletStep(_ pod: CoreV1.Pod, now: Timestamp, hostIP: String, address: () -> String)
    -> Step
  {
    var status = HollowPodStatus(pod, now: now)
    if pod.isTerminal {
      return pod.metadata.isBeingDeleted ? .remove : .nothing
    } else if pod.metadata.isBeingDeleted {
      status.terminate(exitCode: 0)
      return .report(status.changes)
    } else if pod.status.containerStatuses.isEmpty {
      status.wait(in: ["reason": "ContainerCreating"])
      return .report(status.changes)
    }
    var pod = pod
    if pod.status.phase == "Pending" { pod.status.containerStatuses = [] }
    return step(pod, now: now, hostIP: hostIP, address: address)
  }
}
