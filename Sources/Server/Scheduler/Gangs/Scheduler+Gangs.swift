import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

extension Scheduler {
  /// Allocates a gang's devices, then binds its pods in one transaction.
  func carryOut(_ gang: GangBinding, _ state: NIOLockedValueBox<SchedulerState>) async {
    if let check = gang.sizeCheck { return await carryOut(check, of: gang, state) }
    var acquired: [DeviceSnapshot.Return] = []
    var mayBeBound = false
    do {
      var bindings: [JSONValue] = []
      for attempt in gang.attempts {
        guard case .place(let node, let devices) = attempt.decision else { continue }
        for step in devices {
          if let creation = step.creation {
            acquired.append(.claim(try await make(creation, step.allocation, for: attempt.pod)))
          } else {
            try await write(step, for: attempt.pod)
            if step.allocation != nil { acquired.append(.devices(of: step.claim)) }
          }
        }
        bindings.append(attempt.pod.binding(to: node))
      }
      mayBeBound = true
      try await client.bindAtomically(bindings, namespace: gang.group.namespace)
      for attempt in gang.attempts { recordScheduled(attempt) }
    } catch {
      guard !Task.isCancelled else { return }
      let status =
        error as? APIStatus ?? APIStatus(code: 500, reason: "InternalError", message: "\(error)")
      logger.warning("binding pod group \(gang.group): \(error)")
      let reports = state.withLockedValue { $0.gangBindingFailed(gang, status, now: Self.now) }
      // After a server error the transaction may have been committed.
      if !mayBeBound || status.code < 500 { await release(acquired) }
      for report in reports { await self.report(report) }
    }
  }

  private func carryOut(
    _ check: GangSizeCheck, of gang: GangBinding, _ state: NIOLockedValueBox<SchedulerState>
  ) async {
    var failure: APIStatus?
    do {
      guard let client = client as? any BindingSizeClient else {
        throw APIStatus(
          code: 501, reason: "NotImplemented",
          message: "gang preemption needs the scheduler that runs inside the server")
      }
      try await client.checkBindingSize(ofPods: check.pods, namespace: gang.group.namespace)
    } catch {
      guard !Task.isCancelled else { return }
      failure =
        error as? APIStatus ?? APIStatus(code: 500, reason: "InternalError", message: "\(error)")
      logger.warning("checking the size of pod group \(gang.group): \(error)")
    }
    let reports = state.withLockedValue { $0.sizeChecked(gang, error: failure, now: Self.now) }
    for report in reports { await self.report(report) }
  }

  /// Writes the `PodGroupScheduled` condition of each queued group.
  func reportGroups(_ queue: WorkQueue<ObjectKey>, _ state: NIOLockedValueBox<SchedulerState>) async
  {
    await Controller(name: "podgroup-status", queue: queue) { key in
      let update = state.withLockedValue { state in
        // A handler's change reaches the queue only with the next scheduling step.
        if let cause = state.changedGroups.removeValue(forKey: key) { queue.add(key, cause: cause) }
        Reconciliation.current?.didReadHandlerState()
        return state.groups[key]?.statusUpdate(now: .now)
      }
      guard let update else { return nil }
      _ = try await WriteContext.with(update.cause.map { WriteCause(revision: $0) }) {
        try await client.update(
          .podGroups, namespace: key.namespace, name: key.name, object: update.object,
          subresource: "status")
      }
      return nil
    }.run()
  }
}
