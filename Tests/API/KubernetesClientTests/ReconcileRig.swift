import Foundation
import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import TestSupport

@testable import KubernetesClient

/// A controller with two informers, whose watch events the test delivers.
final class ReconcileRig: Sendable {
  static let key: ObjectKey = ObjectKey(namespace: "n", name: "web")

  let services: Informer
  let pods: Informer
  private let client: ManualClient = ManualClient()
  private let cache: InformerCache = InformerCache()
  private let informers: SharedInformers
  private let queue: WorkQueue<ObjectKey> = WorkQueue()
  /// Runs once, in the next handler, before it queues its key.
  private let pause: NIOLockedValueBox<(@Sendable () -> Void)?> = NIOLockedValueBox(nil)

  private init(mirrors: Bool) {
    informers = SharedInformers(client: client, cache: mirrors ? cache : nil)
    services = informers.informer(.services)
    pods = informers.informer(.pods)
    for informer in [services, pods] {
      informer.addHandler { [queue, pause] delta in
        pause.withLockedValue { $0.take() }?()
        queue.add(delta.key, cause: delta.revision)
      }
    }
  }

  /// Wakes `key` by revision 5 and runs `firstPass` in its first reconcile.
  ///
  /// - Returns: The cause of a write at the end of each of the first `passes` reconciles of `key`.
  static func causes(
    mirrors: Bool = false, passes: Int = 1, catchUpTimeout: Duration = .seconds(3_600),
    firstPass: @escaping @Sendable (ReconcileRig) async -> Void
  ) async throws -> [UInt64] {
    let rig = ReconcileRig(mirrors: mirrors)
    let causes = NIOLockedValueBox<[UInt64]>([])
    let controller = Controller(name: "test", queue: rig.queue, informers: rig.informers) { key in
      guard key == Self.key else { return nil }
      if causes.withLockedValue(\.isEmpty) { await firstPass(rig) }
      let cause = await WriteContext.resolve().revision
      causes.withLockedValue { $0.append(cause) }
      return nil
    }
    let tasks = Reconciliation.$catchUpTimeout.withValue(catchUpTimeout) {
      [
        Task { await rig.cache.run() }, Task { await rig.informers.run() },
        Task { await controller.run() },
      ]
    }
    defer { for task in tasks { task.cancel() } }
    try await rig.informers.waitForSync()
    try await eventually("both watches") { rig.client.watches.withLockedValue(\.count) == 2 }
    rig.queue.wake(key, by: 5)
    try await eventually("\(passes) passes") { causes.withLockedValue(\.count) >= passes }
    return causes.withLockedValue { Array($0.prefix(passes)) }
  }

  /// Stores an event and runs its handler.
  func deliver(
    _ resource: GroupVersionResource, at revision: UInt64, name: String = key.name,
    kind: WatchEvent.Kind = .modified
  ) {
    let event = WatchEvent(kind: kind, object: object(name, version: String(revision)))
    client.watches.withLockedValue { $0[resource] }?(event, revision)
  }

  /// Stores an event on another thread, whose handler waits for the returned semaphore.
  func deliverAndHoldHandler(_ resource: GroupVersionResource, at revision: UInt64) async
    -> DispatchSemaphore
  {
    let semaphore = DispatchSemaphore(value: 0)
    await withCheckedContinuation { (stored: CheckedContinuation<Void, Never>) in
      pause.withLockedValue { pause in
        pause = {
          stored.resume()
          semaphore.wait()
        }
      }
      Thread.detachNewThread { self.deliver(resource, at: revision) }
    }
    return semaphore
  }
}

/// A replica without objects, whose watches receive events through `watches`.
private final class ManualClient: ReplicaClient {
  typealias Watch = @Sendable (WatchEvent, _ revision: UInt64) -> Void

  let watches: NIOLockedValueBox<[GroupVersionResource: Watch]> = NIOLockedValueBox([:])

  func list(
    _ resource: GroupVersionResource, namespace: String?, options: ListOptions,
    transform: @Sendable (JSONValue) -> JSONValue
  ) async throws -> ObjectList { ObjectList(items: [], resourceVersion: "1") }

  func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void,
    progress: @escaping @Sendable (UInt64) -> Void
  ) async throws {
    watches.withLockedValue { watches in
      watches[resource] = { event, revision in
        receive([event])
        progress(revision)
      }
    }
    try await Task.sleep(for: .seconds(3_600))
  }

  // Informers call none of the following.

  private struct Unsupported: Error {}

  func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  { throw Unsupported() }

  func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws { throw Unsupported() }

  func read(path: String) async throws -> JSONValue { throw Unsupported() }

  func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  { throw Unsupported() }

  func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue { throw Unsupported() }

  func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue { throw Unsupported() }

  func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue { throw Unsupported() }

  func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue { throw Unsupported() }

  func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws { throw Unsupported() }
}
