import JSONDocument
import KubernetesClient
import KubernetesCore
import PeerViews
import Synchronization
import TestSupport
import Testing

@testable import ServiceProxy

struct PeerWatchTests {
  private typealias Fixture = NetworkPolicyTests

  private static let blue: String = #""namespaceSelector":{"matchLabels":{"team":"blue"}}"#
  private static let podA: String = #""podSelector":{"matchLabels":{"pod":"a"}}"#

  private static func ingress(_ peers: String...) -> String {
    #""podSelector":{},"ingress":[{"from":[\#(peers.map { "{\($0)}" }.joined(separator: ","))]}]"#
  }

  private static func own() throws -> [PolicyPod] {
    try Fixture.pods().filter { $0.node == "here" }
  }

  private static func watches(
    _ specs: [String], namespaces: [String: JSONObject] = Fixture.namespaces
  ) throws -> [String] {
    PeerWatches(
      policies: try specs.map { try Fixture.policy($0) }, pods: try own(), namespaces: namespaces
    ).pods.map { "\($0.namespace ?? "*"):\($0.labels)" }.sorted()
  }

  private static let examples: [(String, [String])] = [
    (#""podSelector":{}"#, []),
    (ingress(#""ipBlock":{"cidr":"10.0.0.0/8"}"#), []),
    (ingress(podA, podA), ["x:pod=a"]),
    (ingress(podA, #""podSelector":{}"#), ["x:"]),
    (ingress(blue + "," + podA), ["y:pod=a"]),
    (ingress(podA, #""namespaceSelector":{},"# + podA), ["*:pod=a"]),
    (ingress(#""podSelector":{"matchLabels":{"pod":"not valid"}}"#), ["x:"]),
    (#""podSelector":{"matchLabels":{"pod":"c"}},"ingress":[{"from":[{\#(podA)}]}]"#, []),
    (#""podSelector":{},"egress":[{"ports":[{"port":"http"}]}]"#, ["*:"]),
    (#""podSelector":{},"egress":[{"ports":[{"port":80}]}]"#, []),
  ]

  @Test(arguments: examples) func watchesOnlyNamedPeers(spec: String, expected: [String]) throws {
    #expect(try Self.watches([spec]) == expected)
  }

  @Test func widensTooManyWatches() throws {
    let many = 0...PeerWatches.maximumCount
    let labels = many.map { #""podSelector":{"matchLabels":{"pod":"p\#($0)"}}"# }
    let namespaces = Dictionary(
      uniqueKeysWithValues: many.map { ("n\($0)", ["team": "blue"] as JSONObject) })
    #expect(try Self.watches(labels.map { Self.ingress($0) }) == ["x:"])
    let spread = Self.ingress(Self.blue + "," + Self.podA)
    #expect(try Self.watches([spread], namespaces: namespaces) == ["*:pod=a"])
    let both = labels.map { Self.ingress($0) } + [spread]
    #expect(try Self.watches(both, namespaces: namespaces) == ["*:"])
  }

  @Test(arguments: NetworkPolicyTests.cases, IPFamily.allCases)
  func watchedPeersGiveTheSameRulesAsAllPods(example: NetworkPolicyTests.Case, family: IPFamily)
    throws
  {
    let policies = try example.specs.map { try Fixture.policy(family.fixture($0)) }
    let own = try Self.own()
    let watches = PeerWatches(policies: policies, pods: own, namespaces: Fixture.namespaces)
    let peers = try ["y/a", "z/a"].compactMap { name in
      PeerView.pods.reduce(try Fixture.pod(name, Fixture.addresses[name] ?? "", node: "there"))
        .flatMap(PolicyPod.init)
    }.filter { pod in
      try watches.pods.contains { watch in
        try LabelSelector(parsing: watch.labels).matches(pod.labels)
          && (watch.namespace ?? pod.namespace) == pod.namespace
      }
    }
    let rules = PolicyRules(
      policies: policies, namespaces: watches.needsNamespaces ? Fixture.namespaces : [:],
      pods: own + peers, node: "here", family: family)
    #expect(try rules == Fixture.rules(example.specs, family: family))
  }

  @Test func unknownPeersDelayRulesForABoundedTime() {
    var gate = PeerGate(timeout: .seconds(5))
    let start = ContinuousClock.now
    let steps: [(second: Int, isKnown: Bool, writes: Bool)] = [
      (0, false, false), (60, false, false), (61, true, true), (62, false, false),
      (66, false, false), (67, false, true), (68, false, true), (69, true, true),
      (70, false, false),
    ]
    for step in steps {
      let writes = gate.allowsWrite(knowsPeers: step.isKnown, now: start + .seconds(step.second))
      #expect(writes == step.writes, "at second \(step.second)")
    }
  }

  @Test func keepsPeersUntilTheirNewWatchHasSynced() async throws {
    let server = ServerWithoutViews(pod: try Fixture.pod("x/c", "10.0.2.9", node: "there"))
    let peers = PolicyPeers(client: server) {}
    let own = try Self.own()
    let wide = [try Fixture.policy(Self.ingress(#""podSelector":{}"#))]
    let narrow = [try Fixture.policy(Self.ingress(#""podSelector":{"matchLabels":{"pod":"c"}}"#))]
    try await eventually { peers.watch(policies: wide, own: own) }
    #expect(peers.pods.map(\.uid) == ["x/c"])

    server.isAvailable.store(false, ordering: .sequentiallyConsistent)
    #expect(!peers.watch(policies: narrow, own: own))
    #expect(peers.pods.map(\.uid) == ["x/c"])
    server.isAvailable.store(true, ordering: .sequentiallyConsistent)
    try await eventually { peers.watch(policies: narrow, own: own) }
    #expect(peers.pods.map(\.uid) == ["x/c"])
    #expect(peers.watch(policies: [], own: own) && peers.pods.isEmpty)
  }
}

/// Authorizes like a server without peer views: a node reads pods only at the cluster scope.
private final class ServerWithoutViews: KubernetesClient {
  private static let forbidden: APIStatus = APIStatus(code: 403, reason: "Forbidden", message: "")

  let isAvailable: Atomic<Bool> = Atomic(true)
  private let pod: JSONValue

  init(pod: JSONValue) { self.pod = pod }

  func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    guard resource == .pods, namespace == nil, options.fieldSelector == "metadata.namespace=x",
      isAvailable.load(ordering: .sequentiallyConsistent)
    else { throw Self.forbidden }
    return ObjectList(items: [pod], resourceVersion: "5")
  }

  func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    guard resource == .pods, namespace == nil else { throw Self.forbidden }
    try await Task.sleep(for: .seconds(3_600))
  }

  func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  { throw Self.forbidden }

  func read(path: String) async throws -> JSONValue { throw Self.forbidden }

  func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue { throw Self.forbidden }

  func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue { throw Self.forbidden }

  func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue { throw Self.forbidden }

  func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue { throw Self.forbidden }

  func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws { throw Self.forbidden }
}
