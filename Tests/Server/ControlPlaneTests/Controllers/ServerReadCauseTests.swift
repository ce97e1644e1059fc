import ControlPlane
import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerFixtures
@testable import KubernetesClient

/// Reconciles that read a change from a real server before their informer has received it.
@Suite struct ServerReadCauseTests {
  /// A client whose watches begin only after `release`.
  private struct LaggingClient: ClientStub, ReplicaClient {
    let base: InProcessClient
    let gate: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
      AsyncStream.makeStream()

    func release() { gate.continuation.finish() }

    func list(
      _ resource: GroupVersionResource, namespace: String?, options: ListOptions,
      transform: @Sendable (JSONValue) -> JSONValue
    ) async throws -> ObjectList {
      try await base.list(resource, namespace: namespace, options: options, transform: transform)
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void,
      progress: @escaping @Sendable (UInt64) -> Void
    ) async throws {
      for await _ in gate.stream {}
      try await base.watch(
        resource, namespace: namespace, after: resourceVersion, options: options, receive: receive,
        progress: progress)
    }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    { try await base.list(resource, namespace: namespace, options: options) }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      try await watch(
        resource, namespace: namespace, after: resourceVersion, options: options, receive: receive,
        progress: { _ in })
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue { object }
  }

  @Test func aWriteNamesTheChangeThatTheServerReturned() async throws {
    try await CauseCluster.run { cluster in
      let client = cluster.inProcess
      for name in ["got", "listed", "missing"] {
        _ = try await client.create(.configMaps, namespace: "default", object: Self.named(name))
      }
      try await check("got", verb: "patch", cluster) { lagging in
        _ = try await client.get(.configMaps, namespace: "default", name: "got")
        lagging.release()
      }
      try await check("listed", verb: "patch", cluster) { lagging in
        _ = try await client.list(.configMaps, namespace: "default", options: ListOptions())
        lagging.release()
      }
      try await check("missing", verb: "delete", cluster) { lagging in
        lagging.release()
        _ = try? await client.get(.configMaps, namespace: "default", name: "missing")
      }
    }
  }

  private static func named(_ name: String) -> JSONValue { ["metadata": ["name": .string(name)]] }

  /// Patches or deletes a ConfigMap whose key is already queued for its creation, and expects that
  /// change as the cause of a Secret that the reconcile creates after `read`.
  private func check(
    _ name: String, verb: String, _ cluster: CauseCluster,
    read: @escaping @Sendable (LaggingClient) async throws -> Void
  ) async throws {
    let (client, lagging) = (cluster.inProcess, LaggingClient(base: cluster.inProcess))
    let informers = SharedInformers(client: lagging)
    let queue = WorkQueue<String>()
    informers.informer(.configMaps).addHandler { delta in
      if delta.key.name == name { queue.add(name, cause: delta.revision) }
    }
    let following = Task { await informers.run() }
    defer { following.cancel() }
    try await informers.waitForSync()
    if verb == "delete" {
      try await cluster.delete(.configMaps, name)
    } else {
      _ = try await client.patch(
        .configMaps, namespace: "default", name: name, patch: ["data": ["a": "b"]], type: .merge,
        subresource: nil)
    }
    let controller = Controller(name: "test", queue: queue, informers: informers) { name in
      try await read(lagging)
      _ = try? await client.create(.secrets, namespace: "default", object: Self.named(name))
      return nil
    }
    let working = Reconciliation.$catchUpTimeout.withValue(.seconds(3_600)) {
      Task { await controller.run() }
    }
    defer { working.cancel() }
    try await cluster.expect(1, "create secrets \(name)", "\(verb) configmaps \(name)")
  }
}
