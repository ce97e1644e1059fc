import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct HollowHeartbeatTests {
  /// Accepts registrations, and never responds to the renewal of a Lease.
  private struct StalledServer: KubernetesClient {
    let renewals: AsyncStream<String>.Continuation

    func patch(
      _: GroupVersionResource, namespace: String?, name: String, patch: JSONValue, type: PatchType,
      subresource: String?
    ) async throws -> JSONValue {
      if patch.at("metadata", "ownerReferences") == nil {
        renewals.yield(name)
        try await Task.sleep(for: .seconds(3_600))
      }
      return patch
    }

    func create(
      _: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) -> JSONValue { object }

    func list(_: GroupVersionResource, namespace: String?, options: ListOptions) throws
      -> ObjectList
    { throw CancellationError() }
    func get(_: GroupVersionResource, namespace: String?, name: String) -> JSONValue { .null }
    func read(path: String) -> JSONValue { .null }
    func delete(_: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions) {
    }
    func watch(
      _: GroupVersionResource, namespace: String?, after: String, options: ListOptions,
      receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) {}
    func update(
      _: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
      subresource: String?
    ) -> JSONValue { object }
    func apply(
      _: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
      manager: String
    ) -> JSONValue { configuration }
  }

  @Test func slowRenewalsDoNotDelayOthers() async {
    let (renewals, continuation) = AsyncStream<String>.makeStream()
    let heartbeats = HollowHeartbeats(
      names: (1...5_000).map { "n\($0)" }, address: "127.0.0.1",
      client: StalledServer(renewals: continuation))
    let running = Task { await heartbeats.run() }
    defer { running.cancel() }
    var pending: Set<String> = []
    for await name in renewals.prefix(HollowHeartbeats.lanes) { pending.insert(name) }
    #expect(pending.count == HollowHeartbeats.lanes)
  }
}
