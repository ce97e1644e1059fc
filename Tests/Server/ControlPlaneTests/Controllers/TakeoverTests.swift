import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import NIOConcurrencyHelpers
import TestSupport
import Testing

@testable import ControlPlane
@testable import ControllerFixtures

/// Fencing and warm caches on a real store and API server.
@Suite(.serialized) struct TakeoverTests {
  private static let lease: String = "kube-scheduler"

  /// An elector's client whose reads can be cut off, so that it learns of no successor.
  private struct BlindedClient: ClientStub {
    let base: InProcessClient
    let isBlind: NIOLockedValueBox<Bool> = NIOLockedValueBox(false)

    func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
      -> JSONValue
    {
      let object = try await base.get(resource, namespace: namespace, name: name)
      guard !isBlind.withLockedValue({ $0 }) else {
        throw APIStatus(code: 503, reason: "ServiceUnavailable", message: "cut off")
      }
      return object
    }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    {
      try await base.list(resource, namespace: namespace, options: options)
    }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {
      try await base.watch(
        resource, namespace: namespace, after: resourceVersion, options: options, receive: receive)
    }

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue {
      try await base.create(resource, namespace: namespace, object: object, subresource: nil)
    }

    func update(
      _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
      subresource: String?
    ) async throws -> JSONValue {
      try await base.update(
        resource, namespace: namespace, name: name, object: object, subresource: nil)
    }
  }

  private func withClient(_ body: (InProcessClient) async throws -> Void) async throws {
    let folder = NSTemporaryDirectory() + "takeover-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: folder) }
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    let server = try await Server(
      dataDirectory: folder, disabledAdmissionPlugins: ["ServiceAccount"], logger: logger
    ).start()
    let client = InProcessClient(
      api: server.api, user: .init(name: "admin", groups: ["system:masters"]), agent: "test",
      logger: logger)
    do { try await body(client) } catch { Issue.record(error) }
    await server.shutdown()
  }

  private static func pod(_ name: String, owner: Int = 0) -> JSONValue {
    let reference: JSONValue = [
      "apiVersion": "v1", "kind": "Owner", "name": "o", "uid": .string("owner-\(owner)"),
    ]
    return [
      "metadata": ["name": .string(name), "ownerReferences": [reference]],
      "spec": ["containers": [["name": "c", "image": .string("image-\(name.count)")]]],
    ]
  }

  private static func binding(_ pod: String) -> JSONValue {
    [
      "apiVersion": "v1", "kind": "Binding", "metadata": ["name": .string(pod)],
      "target": ["kind": "Node", "name": "n"],
    ]
  }

  private static let writes: [String: @Sendable (InProcessClient) async throws -> Void] = [
    "create": { _ = try await $0.create(.pods, namespace: "default", object: pod("new")) },
    "patch": {
      _ = try await $0.patch(
        .pods, namespace: "default", name: "p", patch: ["status": ["message": "m"]], type: .merge,
        subresource: "status")
    },
    "delete": { try await $0.delete(.pods, namespace: "default", name: "p", options: .init()) },
    "bind": {
      _ = try await $0.create(
        .pods, namespace: "default", object: binding("p"), subresource: ("p", "binding"))
    },
    "bind a gang": { try await $0.bindAtomically([binding("p")], namespace: "default") },
    "evict": {
      _ = try await $0.create(
        .pods, namespace: "default",
        object: ["apiVersion": "policy/v1", "kind": "Eviction", "metadata": ["name": "p"]],
        subresource: ("p", "eviction"))
    },
  ]

  /// The elector cannot read the Lease, so like a paused leader it believes that it still leads.
  @Test func theStoreRejectsEveryKindOfWriteOfADeposedLeader() async throws {
    try await withClient { client in
      _ = try await client.create(.pods, namespace: "default", object: Self.pod("p"))
      func patchLease(_ spec: JSONValue) async throws {
        _ = try await client.patch(
          .leases, namespace: "kube-system", name: Self.lease, patch: ["spec": spec], type: .merge,
          subresource: nil)
      }
      for (name, write) in Self.writes {
        let electorClient = BlindedClient(base: client)
        let elector = LeaderElector(
          client: electorClient, name: Self.lease, identity: "me",
          options: .init(leaseDurationSeconds: 600, renewMilliseconds: 200_000))
        let (terms, leading) = AsyncStream.makeStream(of: LeaderTerm.self)
        let electing = Task {
          await elector.run { term in
            _ = try await term.acquire()
            leading.yield(term)
            try await Task.sleep(for: .seconds(600))
          }
        }
        let term = try #require(await terms.first { _ in true })
        electorClient.isBlind.withLockedValue { $0 = true }
        let leader = client.fenced(by: term, of: Self.lease)
        try await patchLease(["renewTime": .string(WallClock.now.microTime)])
        _ = try await leader.create(
          .configMaps, namespace: "default", object: ["metadata": ["generateName": "renewed-"]])

        try await patchLease(["holderIdentity": "other"])
        // A renewal can fall here by chance, because its ticks follow the clock.
        elector.wake()
        let before = try await client.list(.pods, namespace: nil, options: .init()).items
        let error = await #expect(throws: APIStatus.self, "\(name)") { try await write(leader) }
        #expect(error?.message.contains("fenced") == true, "\(name)")
        #expect(try await client.list(.pods, namespace: nil, options: .init()).items == before)
        await #expect(throws: APIStatus.self, "the term has ended") { try await term.fence() }
        electing.cancel()
        await electing.value
        try await client.delete(
          .leases, namespace: "kube-system", name: Self.lease, options: .init())
      }
    }
  }

  /// A probe that changed nothing would skip the disk, and look fast on a slow server.
  @Test func eachProbeIsAWrite() async throws {
    try await withClient { client in
      var versions: Set<String> = []
      for _ in 0..<3 {
        try await LeaseProbe(client: client, lease: Self.lease, identity: "me").write()
        let probe = try await client.get(
          .leases, namespace: "kube-system", name: "kube-scheduler-probe-me")
        versions.insert(probe.meta.resourceVersion)
      }
      #expect(versions.count == 3)
    }
  }

  /// Mirrors attach before and during random writes. Each must end up equal to a list, in its
  /// objects, its index and the deltas that its handler folded.
  @Test(arguments: [UInt64(1), 2]) func aCacheFoldedFromEventsEqualsAListedOne(seed: UInt64)
    async throws
  {
    try await withClient { client in
      var random = SplitMix64(seed: seed)
      let cache = InformerCache()
      var tasks = [Task { await cache.run() }]
      defer { for task in tasks { task.cancel() } }
      var mirrors: [(Informer, NIOLockedValueBox<[ObjectKey: JSONValue]>)] = []
      for step in 0..<240 {
        if step.isMultiple(of: 60) {
          let informers = SharedInformers(client: client, cache: cache)
          let pods = informers.informer(.pods)
          let folded = NIOLockedValueBox<[ObjectKey: JSONValue]>([:])
          pods.addIndex("node", StandardIndex.nodeName)
          pods.addHandler { delta in
            folded.withLockedValue { folded in
              #expect(folded[delta.key]?.meta.uid == delta.old?.meta.uid)
              folded[delta.key] = delta.new
            }
          }
          mirrors.append((pods, folded))
          tasks.append(Task { await informers.run() })
          if step == 0 { try await pods.waitForSync() }
        }
        let name = "p\(Int.random(in: 0..<15, using: &random))"
        // Writes to absent pods and repeated creates fail, and change nothing.
        switch Int.random(in: 0..<5, using: &random) {
        case 0, 1:
          _ = try? await client.create(
            .pods, namespace: "default", object: Self.pod(name, owner: step % 2))
        case 2: try? await client.bindAtomically([Self.binding(name)], namespace: "default")
        case 3:
          _ = try? await client.patch(
            .pods, namespace: "default", name: name,
            patch: ["metadata": ["labels": ["step": .string("\(step)")]]], type: .merge,
            subresource: nil)
        default:
          try? await client.delete(
            .pods, namespace: "default", name: name, options: .init(gracePeriodSeconds: 0))
        }
      }
      // The last write is to another resource, like a Lease's acquisition.
      let last = try await client.create(
        .configMaps, namespace: "default", object: ["metadata": ["name": "last"]])
      let listed = try await client.list(.pods, namespace: nil, options: .init()).items
        .map(Informer.withoutManagedFields)
      let bound = listed.filter { CoreV1.Pod($0).spec.nodeName == "n" }
      #expect(!bound.isEmpty)
      for (pods, folded) in mirrors {
        try await pods.wait(for: try #require(UInt64(last.meta.resourceVersion)))
        let views = [pods.list(), folded.withLockedValue { Array($0.values) }]
        #expect(views.map { $0.sorted { $0.meta.name < $1.meta.name } } == [listed, listed])
        #expect(Set(pods.list(index: "node", value: "n")) == Set(bound))
      }
    }
  }
}
