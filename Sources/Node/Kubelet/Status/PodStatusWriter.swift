import KubernetesClient
import KubernetesCore
import Logging
import Synchronization

/// Writes one pod's status, and finally its deletion, to the API. The runner never waits for it.
final class PodStatusWriter: Sendable {
  private enum Ending: Sendable {
    /// Write the last status, then delete the pod.
    case delete
    case discard
  }

  private let client: any KubernetesClient
  private let logger: Logger
  private let wakeup: PodWakeup
  private let signal: Signal = Signal()
  private let state: Mutex<(record: PodRecord, ending: Ending?)>

  init(_ pod: PodSpecification, client: any KubernetesClient, logger: Logger, wakeup: PodWakeup) {
    self.client = client
    self.logger = logger
    self.wakeup = wakeup
    state = Mutex((PodRecord(pod), nil))
  }

  var record: PodRecord { state.withLock { $0.record } }

  /// Changes the record, and writes its status if that is due.
  @discardableResult
  func edit<Result: Sendable>(_ body: (inout PodRecord) -> Result) -> Result {
    defer { signal.set() }
    return state.withLock { body(&$0.record) }
  }

  /// Makes `run` return.
  ///
  /// - Parameter deleting: Whether to write the last status and delete the pod first.
  func close(deleting: Bool) {
    state.withLock { $0.ending = deleting && $0.ending != .discard ? .delete : .discard }
    signal.set()
  }

  func run() async {
    while !Task.isCancelled {
      let (write, ending) = state.withLock { ($0.record.nextWrite(), $0.ending) }
      if ending == .discard { return }
      do {
        if let write {
          try await send(write, isLast: ending != nil)
        } else if ending != nil {
          return try await delete()
        } else {
          await signal.wait()
        }
      } catch {
        guard !Task.isCancelled else { return }
        logger.warning("cannot update pod \(record.current.json.key); retrying: \(error)")
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }

  private func send(_ write: PodRecord.Write, isLast: Bool) async throws {
    var response: CoreV1.Pod?
    do {
      response = try await WriteContext.with(write.cause) {
        CoreV1.Pod(
          try await client.patch(
            .pods, namespace: write.target.namespace, name: write.target.name, patch: write.patch,
            type: .strategicMerge, subresource: "status"))
      }
    } catch let status as APIStatus where status.code == 404 || status.code == 409 {
      // The pod was deleted or replaced, which the watch reports.
    } catch let status as APIStatus where isLast && status.code != 503 {
      // A full store or a webhook must not keep the pod from being deleted.
    }
    state.withLock { $0.record.finish(write, response: response) }
    if response != nil, response?.metadata.resourceVersion != write.target.resourceVersion {
      wakeup.wake()
    }
  }

  private func delete() async throws {
    let record = record
    guard let pod = record.stored?.metadata else { return }
    do {
      try await WriteContext.with(record.causes.ordinary) {
        try await client.delete(
          .pods, namespace: pod.namespace, name: pod.name,
          options: DeleteOptions(gracePeriodSeconds: 0, preconditionUID: pod.uid))
      }
    } catch let status as APIStatus where status.code == 404 || status.code == 409 {
      // Already deleted, or replaced by another pod of the same name.
    }
  }
}
