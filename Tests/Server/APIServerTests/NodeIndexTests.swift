import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import NIOPosix
import TestSupport
import Testing

@testable import APIRegistry

@Suite struct NodeIndexTests {
  private static let prefix: Key = Key("pods/")
  private static let nodes: [String] = ["a", "b", "node-with-a-long-name", "quo\"ted"]

  /// Creates, moves, unbinds or deletes one of 40 pods.
  private static func change(_ random: inout SplitMix64) -> Transaction {
    let (namespace, name) = (random.pick(["one", "two"]), "pod-\(random.next(below: 20))")
    let key = Key(resource: "pods", group: "", namespace: namespace, name: name)
    let node = random.pick(nodes + [""])
    let pod: JSONValue = [
      "kind": "Pod", "apiVersion": "v1",
      "metadata": [
        "name": .string(name), "namespace": .string(namespace),
        "labels": ["tier": .string(random.pick(["x", "y"]))],
      ],
      "spec": node.isEmpty ? [:] : ["nodeName": .string(node)],
    ]
    let put = Mutation.put(key: key, value: pod.serialized(), revisionOffset: nil)
    return Transaction(
      mutations: [random.next(below: 4) == 0 ? .delete(key: key) : put],
      provenance: Provenance(user: "test", verb: "update"), timeMilliseconds: 0)
  }

  private static func scan(_ reader: any KeyspaceReader, node: String) throws -> [Entry] {
    try reader.entries(prefix: prefix).filter {
      try JSONValue(parsing: $0.value).at("spec", "nodeName")?.stringValue == node
    }
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func candidatesCoverTheScanAtEveryRetainedRevision(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var state = KeyspaceState()
    for _ in 0..<30 { _ = state.apply(Self.change(&random)) }
    var index = NodeIndex(state.snapshot, prefix: Self.prefix, maximumDepartures: 8)
    var snapshots = [state.snapshot]
    for _ in 0..<100 {
      let events = state.apply(Self.change(&random)).events
      index.apply(events, upTo: state.revision)
      snapshots.append(state.snapshot)
      let node = random.pick(Self.nodes)
      let current = try Self.scan(state.snapshot, node: node).map(\.key)
      #expect(index.candidates(on: node, at: state.revision) == Set(current))
      #expect(index.candidates(on: node, at: state.revision + 1) == nil)
      let past = random.pick(Array(snapshots.suffix(20)))
      let candidates = index.candidates(on: node, at: past.revision)
      let expected = try Self.scan(past, node: node).map(\.key)
      #expect(candidates?.isSuperset(of: expected) ?? (past.revision < index.oldestRevision))
    }
    #expect(index.oldestRevision > snapshots[0].revision)
  }

  @Test(arguments: [1, 2] as [UInt64])
  func pagedListsAndInitialEventsEqualTheScan(seed: UInt64) async throws {
    try await TestServer.run { server in
      var random = SplitMix64(seed: seed)
      let registry = server.api.registry
      let info = try registry.resource(.pods)
      for _ in 0..<40 { _ = try await registry.commit(Self.change(&random)) }
      // The first read builds the index, and scans if the server writes anything meanwhile.
      let first = ListSelection(
        labels: nil, fields: try FieldSelector(parsing: "spec.nodeName=a"), limit: 0)
      _ = try await registry.list(info, namespace: nil, selection: first)
      for _ in 0..<25 {
        let (node, namespace) = (random.pick(Self.nodes), random.pick([nil, "one"]))
        var selection = ListSelection(
          labels: try random.pick([nil, "tier=x"]).map { try LabelSelector(parsing: $0) },
          fields: try FieldSelector(parsing: "metadata.name!=pod-0,spec.nodeName=\(node)"),
          limit: random.next(below: 4))
        let start = try await registry.watchStart(
          info, namespace: namespace, name: nil, request: WatchRequest(selection: selection))
        let snapshot = server.replica.current()
        let onNode = try Self.scan(snapshot, node: node)
        let expected = try onNode.filter {
          try $0.key.hasPrefix(start.prefix)
            && selection.matches(JSONValue(parsing: $0.value), info)
        }.map(\.value)
        // The cost: only the node's pods are visited.
        #expect(start.reader?.entries(prefix: Self.prefix) == onNode)
        #expect(try start.objects(from: start.prefix, limit: .max).objects.map(\.bytes) == expected)
        var listed: [[UInt8]] = []
        repeat {
          let page = try await registry.list(info, namespace: namespace, selection: selection)
          listed += page.objects.map(\.bytes)
          selection.continueToken = page.continueToken
          for _ in 0..<2 { _ = try await registry.commit(Self.change(&random)) }
        } while !selection.continueToken.isEmpty
        #expect(listed == expected)
      }
    }
  }

  @Test func aRunningWatchHoldsNoSnapshot() async throws {
    try await TestServer.run { server in
      let registry = server.api.registry
      let start = try await registry.watchStart(
        registry.resource(.pods), namespace: nil, name: nil,
        request: WatchRequest(selection: ListSelection()))
      #expect(start.reader != nil)
      let loop = MultiThreadedEventLoopGroup.singleton.next()
      let watch = try registry.watch(from: start, loop: loop) { _ in }
      defer { watch.cancel() }
      #expect(start.reader == nil)
    }
  }

  @Test func theIndexIsRebuiltAfterTheStoreReplacesItsState() async throws {
    var random = SplitMix64(seed: 1)
    var state = KeyspaceState()
    let store = ResettableStore(state.snapshot)
    let indexes = NodeIndexes(store: store)
    for _ in 0..<3 {
      for _ in 0..<50 { _ = state.apply(Self.change(&random)) }
      store.hub.reset(state.snapshot, window: EventWindow(after: state.revision))
      let keys = await indexes.candidates(under: Self.prefix, on: "a", at: state.revision)
      #expect(try keys == Set(Self.scan(state.snapshot, node: "a").map(\.key)))
    }
  }
}

/// The `WatchHub` that both stores reset when they install a snapshot or reload from etcd.
private final class ResettableStore: EventStore {
  let hub: WatchHub
  let oldestWatchRevision: Revision = 0

  init(_ snapshot: KeyspaceSnapshot) {
    hub = WatchHub(snapshot: snapshot, window: EventWindow(), wake: {}, replay: { _ in })
  }

  func current() -> any KeyspaceReader { hub.current }
  func barrier() async throws(StoreError) -> Revision { hub.publishedRevision }

  func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    throw .invalid("the store is read-only")
  }

  func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    throw .compacted(oldest: hub.publishedRevision)
  }

  func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  {
    try hub.watch(prefix: prefix, after: revision, oldest: 0, sink: sink)
  }
}
