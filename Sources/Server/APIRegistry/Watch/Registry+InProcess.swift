import JSONDocument
import Keyspace
import KubernetesCore
import NIOCore

/// A change, for a watcher in the same process.
public struct ObjectChange: Sendable {
  public var kind: WatchEventKind
  public var object: JSONValue
}

extension Registry {
  /// Watches until the task is cancelled; `receive` is called on `loop` with each batch, in order.
  ///
  /// - Parameter progress: Called with each revision through which `receive` has returned, possibly
  ///   on the store's apply thread.
  /// - Throws: why the watch ended, e.g. 410 where the caller has to list anew.
  public func watch(
    _ info: ResourceInfo, namespace: String?, request: WatchRequest, loop: any EventLoop,
    progress: @escaping @Sendable (Revision) -> Void = { _ in },
    receive: @escaping @Sendable ([ObjectChange]) -> Void
  ) async throws {
    let (failures, continuation) = AsyncStream<APIStatus>.makeStream(
      bufferingPolicy: .bufferingNewest(1))
    let watch = try await watch(
      info, namespace: namespace, name: nil, request: request, loop: loop, skip: progress
    ) { delivery in
      switch delivery {
      case .changes(let changes, let revision):
        let batch = changes.compactMap { change -> ObjectChange? in
          guard var object = change.value else { return nil }
          Conversion.serve(&object, info, revision: change.revision)
          return ObjectChange(kind: change.kind, object: object)
        }
        if !batch.isEmpty { receive(batch) }
        progress(revision)
      case .events, .initialEventsEnd: break
      case .failure(let status): continuation.yield(status)
      }
    }
    defer { watch.cancel() }
    for await failure in failures { throw failure }
  }
}
