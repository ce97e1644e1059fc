import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork
import Synchronization

/// Keeps a node's nftables rules equal to the cluster's network policies. Runs inside the node's
/// network namespace.
public final class NetworkPolicies: Sendable {
  public struct Failure: Error, CustomStringConvertible { public var description: String }

  private struct State {
    static let unsynced: String = "the pod and namespace caches have not synced yet"

    var policies: [ObjectKey: NetworkPolicy] = [:]
    /// Those that the node runs, by uid.
    var pods: [String: PolicyPod] = [:]
    /// The pods that the API has bound to the node. They include those that ran before a restart.
    var boundPods: [ObjectKey: PolicyPod] = [:]
    /// Counts changes of policies and pods.
    var changes = 0
    /// How many of them the rules in force know of.
    var enforced = 0
    var problem = Self.unsynced
    var freshness: PolicyFreshness = PolicyFreshness()

    func isSelected(_ pod: PolicyPod) -> Bool { policies.values.contains { $0.selects(pod) } }
  }

  private static let pauseMilliseconds = 20
  private static let patienceSeconds = 5
  /// How long the rules wait for the watches of new peers, before they deny those peers.
  private static let peerTimeout: Duration = .seconds(5)

  private let client: any KubernetesClient
  private let node: String
  private let health: NodeHealth
  private let unknownAddresses: UnknownAddressGuard?
  private let objects: Informer
  private let boundPods: Informer
  private let changes = Changes()
  private let flushes: FlushDetector
  /// One table per family, with unknown contents.
  private let initialTables: [PolicyTable]
  private let state = Mutex(State())
  private let logger = Logger(label: "taffrail.network-policies")

  /// - Parameters:
  ///   - pods: The pods that are bound to the node. The caller runs this informer afterwards.
  ///   - families: Empty for a simulated node, which opens the same watches and writes no rules.
  ///   - podsMayShareLink: Whether the CNI plugin may attach pods to a bridge.
  ///   - dns: Nil unless the built-in DNS is used with a third-party service proxy.
  ///   - unknownAddresses: Nil for a simulated node.
  public init(
    client: any KubernetesClient, nodeName: String, pods: Informer, families: [IPFamily],
    podsMayShareLink: Bool, dns: DNSExemption? = nil, unknownAddresses: UnknownAddressGuard? = nil,
    health: NodeHealth = NodeHealth()
  ) {
    self.unknownAddresses = unknownAddresses
    self.health = health
    flushes = FlushDetector(families: families, table: ProxyTable.policies.name, chain: "forward")
    initialTables = families.map {
      PolicyTable(family: $0, podsMayShareLink: podsMayShareLink, dns: dns)
    }
    self.client = client
    node = nodeName
    boundPods = pods
    objects = Informer(
      client: client,
      resource: GroupVersionResource(group: "networking.k8s.io", resource: "networkpolicies"))
    objects.addHandler { [weak self] delta in
      let policy = delta.new.map(NetworkPolicy.init)
      self?.change { state in
        state.freshness.setPolicy(delta.key, revision: delta.new.map(Self.revision))
        defer { state.policies[delta.key] = policy }
        return state.policies[delta.key] != policy
      }
    }
    pods.addHandler { [weak self] delta in
      let pod = delta.new.flatMap { CoreV1.Pod($0).isTerminal ? nil : PolicyPod($0) }
      self?.change { state in
        let old = state.boundPods[delta.key]
        state.boundPods[delta.key] = pod
        state.freshness.podChanged(from: old, to: pod)
        return !state.policies.isEmpty && !(pod.map { old?.isAlike($0) == true } ?? (old == nil))
      }
    }
  }

  /// - Parameter body: says whether the rules are to be others.
  private func change(_ body: (inout State) -> Bool) {
    let isOther = state.withLock { state in
      let isOther = body(&state)
      if isOther { state.changes += 1 }
      return isOther
    }
    if isOther { changes.mark() }
  }

  // MARK: Pods of this node

  /// Tells of a pod that the node runs. Nothing but a comparison where there is nothing new.
  ///
  /// - Parameter addresses: empty while it has none.
  public func set(_ object: JSONValue, addresses: [String]) {
    guard var pod = PolicyPod(object) else { return }
    pod.setAddresses(addresses)
    pod.node = node
    change { [pod] state in
      let old = state.pods.updateValue(pod, forKey: pod.uid)
      return !state.policies.isEmpty && old?.isAlike(pod) != true
    }
  }

  public func remove(pod uid: String) {
    change { $0.pods.removeValue(forKey: uid) != nil && !$0.policies.isEmpty }
  }

  private static func revision(of object: JSONValue) -> UInt64 {
    UInt64(object.meta.resourceVersion) ?? 0
  }

  /// Returns when the cached policies are at least as new as a pod. After the first success,
  /// that pod needs no API server.
  ///
  /// - Throws: `Failure` if the API is unreachable or the watch stays behind.
  public func waitUntilCurrent(pod uid: String, namespace: String) async throws {
    func isCovered() -> Bool {
      let revision = objects.observedRevision
      return state.withLock {
        $0.freshness.covers(pod: uid, in: namespace, cacheRevision: revision)
      }
    }
    let deadline = ContinuousClock.now + .seconds(Self.patienceSeconds)
    // A policy that is deleted right after one list may never reach the cache, hence the next.
    while !isCovered() {
      guard ContinuousClock.now < deadline else {
        throw Failure(description: "the node's watch of network policies is behind the pod")
      }
      let list: ObjectList
      do {
        list = try await client.list(objects.resource, namespace: namespace, options: ListOptions())
      } catch {
        throw Failure(description: "cannot list the network policies of its namespace: \(error)")
      }
      let listed = Dictionary(
        list.items.map { ($0.meta.name, Self.revision(of: $0)) }, uniquingKeysWith: { $1 })
      let revision = UInt64(list.resourceVersion) ?? 0
      for _ in 0..<100 {
        state.withLock { $0.freshness.confirm(namespace, listed: listed, at: revision) }
        if isCovered() { return }
        try await Task.sleep(for: .milliseconds(10))
      }
    }
  }

  /// Returns when the rules for a pod are in force, at once for one that no policy selects. Nothing
  /// of a pod may run before.
  public func waitUntilEnforced(pod uid: String) async throws {
    let wanted = state.withLock { state in
      state.pods[uid].map(state.isSelected) == true ? state.changes : 0
    }
    let deadline = ContinuousClock.now + .seconds(Self.patienceSeconds)
    while true {
      let (enforced, problem) = state.withLock { ($0.enforced, $0.problem) }
      if enforced >= wanted { return }
      if ContinuousClock.now > deadline {
        throw Failure(description: "its network policies are not enforced: \(problem)")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
  }

  // MARK: Rules

  /// Returns when the policies are known; after a while also if the API does not tell them, as a
  /// server of an older version.
  public func waitUntilKnown() async {
    let deadline = ContinuousClock.now + .seconds(Self.patienceSeconds)
    while !objects.isSynced, !Task.isCancelled {
      if ContinuousClock.now > deadline {
        return logger.error("cannot read network policies; pods wait for them")
      }
      try? await Task.sleep(for: .milliseconds(5))
    }
  }

  /// Runs until cancelled. Rules stay when it ends, so that pods remain isolated without the agent.
  public func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await self.objects.run() }
      group.addTask { await self.reconcile() }
      if !initialTables.isEmpty {
        group.addTask { await self.flushes.run { self.changes.mark() } }
      }
      await group.next()
      group.cancelAll()
    }
  }

  private func reconcile() async {
    let unsynced = ComponentFailure(
      cause: "cannot list the network policies or their peers",
      remedy: "check the node's connection to the API servers")
    health.set(unsynced, of: .networkPolicy, source: "watches")
    guard (try? await objects.waitForSync()) != nil, (try? await boundPods.waitForSync()) != nil
    else { return }
    var tables = initialTables
    let peers = PolicyPeers(client: client, keepsAddresses: !tables.isEmpty) { [changes] in
      changes.mark()
    }
    var gate = PeerGate(timeout: Self.peerTimeout)
    var alarm: Task<Void, Never>?
    defer { alarm?.cancel() }
    var earliest = ContinuousClock.now
    while !Task.isCancelled {
      await changes.wait()
      // What changes together is written together.
      let soon = ContinuousClock.now + .milliseconds(Self.pauseMilliseconds)
      try? await Task.sleep(until: max(soon, earliest), clock: .continuous)
      if Task.isCancelled { return }
      changes.clear()
      alarm?.cancel()
      let start = ContinuousClock.now
      let state = self.state.withLock { $0 }
      let policies = state.policies.sorted { $0.key < $1.key }.map(\.value)
      let own = Array(state.pods.values) + state.boundPods.values
      let isKnown = peers.watch(policies: policies, own: own)
      health.set(isKnown ? nil : unsynced, of: .networkPolicy, source: "watches")
      if !isKnown { self.state.withLock { $0.problem = State.unsynced } }
      guard gate.allowsWrite(knowsPeers: isKnown, now: start) else {
        alarm = gate.deadline.map { deadline in
          Task { [changes] in
            if (try? await Task.sleep(until: deadline)) != nil { changes.mark() }
          }
        }
        continue
      }
      if tables.isEmpty { continue }
      let rules = rules(policies, state, peers)
      health.set(
        rules.compactMap(\.unknown).first?.failure, of: .networkPolicy, source: "addresses")
      // A container waits until its peers are known.
      await write(rules, to: &tables, knowing: isKnown ? state.changes : state.enforced)
      // However much changes, the node has most of its time for other things.
      let end = ContinuousClock.now
      earliest = end + min((end - start) * 4, .seconds(1))
    }
  }

  /// Returns the rules for each of the tables.
  private func rules(_ policies: [NetworkPolicy], _ state: State, _ peers: PolicyPeers)
    -> [PolicyRules]
  {
    let namespaces = peers.namespaces
    // The pod view does not name a pod's node, so it must not replace a local pod.
    let local = Set(state.boundPods.values.map(\.uid)).union(state.pods.keys)
    let pods = PolicyPod.joined(
      peers.pods.filter { !local.contains($0.uid) } + state.boundPods.values,
      own: Array(state.pods.values))
    return initialTables.map {
      var rules = PolicyRules(
        policies: policies, namespaces: namespaces, pods: pods, node: node, family: $0.family)
      rules.unknown = unknownAddresses?.block(
        $0.family, policies: policies, pods: pods.filter { local.contains($0.uid) })
      return rules
    }
  }

  /// Writes all families in one transaction, so that no container starts with only one enforced.
  private func write(_ rules: [PolicyRules], to tables: inout [PolicyTable], knowing count: Int)
    async
  {
    if flushes.takeFlush() { tables = initialTables }
    let present = tables.filter { !$0.rules.isEmpty }.map(\.family)
    let text = tables.indices.map { tables[$0].change(to: rules[$0]) }.joined()
    let wanted = tables.filter { !$0.rules.isEmpty }.map(\.family)
    flushes.expectRules(in: present.filter(wanted.contains))
    do {
      if !text.isEmpty { try await NFT.apply(text) }
      flushes.expectRules(in: wanted)
      state.withLock { $0.enforced = count }
      health.set(nil, of: .networkPolicy)
    } catch {
      let cause = "cannot apply network policy rules: \(error)"
      logger.error("\(cause)")
      health.set(ComponentFailure(cause: cause, remedy: NFT.remedy), of: .networkPolicy)
      // The table may have been flushed, so earlier rules count for nothing.
      state.withLock { ($0.problem, $0.enforced) = ("\(error)", 0) }
      // Perhaps others are in force than those that were written: then all are made anew.
      tables = initialTables
      changes.mark()
      try? await Task.sleep(for: .seconds(1))
    }
  }
}
