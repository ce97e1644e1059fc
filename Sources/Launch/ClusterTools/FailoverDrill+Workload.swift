import JSONDocument
import KubernetesClient
import KubernetesCore

extension FailoverDrill {
  /// Moves the Leases to the leader, so that the fault also hits the controllers and the scheduler,
  /// and starts the Deployment.
  ///
  /// - Returns: Nil if the cluster does not reconcile Deployments; `progress` gets the reason.
  func startWorkload(
    leader: Int, client: HTTPSClient, namespace: String, progress: (String) -> Void
  ) async throws -> DrillWorkload? {
    guard try await LeaderLease.controllers.read(clients.endpoint) != nil else {
      progress("note: no server runs controllers, so self-healing is not checked")
      return nil
    }
    var hasScheduler = false
    for lease in LeaderLease.allCases {
      guard let old = try await lease.read(clients.endpoint) else { continue }
      if lease == .scheduler { hasScheduler = true }
      if try await !lease.move(
        toServer: leader, clients.endpoint, withinSeconds: timeoutSeconds / 3)
      {
        progress("note: the leader does not hold the \(lease.rawValue) Lease")
      } else if old.holder != "server-\(leader)" {
        progress("moved the \(lease.rawValue) Lease from \(old.holder) to the leader")
      }
    }
    let workload = DrillWorkload(
      client: client, namespace: namespace, hasScheduler: hasScheduler,
      timeoutSeconds: timeoutSeconds)
    do {
      try await workload.start(withinSeconds: timeoutSeconds / 2)
      return workload
    } catch {
      workload.stop()
      try Task.checkCancellation()
      progress(
        "note: self-healing is not checked, because no Deployment runs before the fault: "
          + "\((error as? APIStatus)?.message ?? "\(error)")")
      return nil
    }
  }

  /// Deletes the drill's namespace, also if the task is cancelled.
  func removeNamespace(_ namespace: String, progress: @escaping @Sendable (String) -> Void) async {
    let waits = !Task.isCancelled
    await Task {
      do {
        try await retrying { try await deleteNamespace(namespace) }
        let deadline = ContinuousClock.now + .seconds(timeoutSeconds)
        while waits, try await retrying({ try await find(namespace) }) != nil {
          guard ContinuousClock.now < deadline else {
            return progress("note: namespace \(namespace) is still terminating")
          }
          try await Task.sleep(for: .milliseconds(50))
        }
      } catch {
        progress("cannot clean up (\(error)); run `kubectl delete namespace \(namespace)`")
      }
    }.value
  }

  private func deleteNamespace(_ name: String) async throws {
    let client = clients.endpoint
    guard let found = try await find(name) else { return }
    if !found.meta.isBeingDeleted {
      try await client.delete(.namespaces, namespace: nil, name: name, options: DeleteOptions())
    }
    guard try await LeaderLease.controllers.read(client) == nil else { return }
    // Without a namespace controller the drill removes its own objects and the finalizer.
    for object in try await client.list(.configMaps, namespace: name, options: ListOptions()).items
    {
      try await client.delete(
        .configMaps, namespace: name, name: object.meta.name, options: DeleteOptions())
    }
    let workloads = try await client.list(.deployments, namespace: name, options: ListOptions())
    guard workloads.items.isEmpty, var namespace = try await find(name) else { return }
    namespace["spec"] = ["finalizers": []]
    _ = try await client.update(
      .namespaces, namespace: nil, name: name, object: namespace, subresource: "finalize")
  }

  private func find(_ namespace: String) async throws -> JSONValue? {
    do {
      return try await clients.endpoint.get(.namespaces, namespace: nil, name: namespace)
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }
}
