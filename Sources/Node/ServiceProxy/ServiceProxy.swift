import ChildProcesses
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import MetricFamilies
import Synchronization

/// Keeps a node's nftables rules equal to the cluster's services. Runs inside the node's network
/// namespace.
public final class ServiceProxy: Sendable {
  private let nodeName: String
  private let node: @Sendable () -> JSONValue?
  private let podRange: String
  private let nodePodRange: String
  private let tableName: String
  private let services: Informer
  private let slices: Informer
  private let logger = Logger(label: "taffrail.service-proxy")
  private let changes = Changes()
  private let health: HealthPorts
  private let flushes: FlushDetector
  /// The Services whose objects changed since the rules were last written.
  private let changedServices: Mutex<Set<ObjectKey>> = Mutex([])
  /// The UDP ports as last written.
  private let udpPorts: Mutex<ServiceTable?> = Mutex(nil)
  private let statistics: Mutex<ProxyStatistics> = Mutex(ProxyStatistics(now: .now))
  private static let serviceIndex: String = "proxied-service"

  /// - Parameters:
  ///   - services: All Services. The caller runs both informers, after this initializer.
  ///   - slices: All EndpointSlices.
  ///   - podRange: of the whole cluster, in CIDR notation.
  ///   - node: the Node as the API has it; call `nodeChanged(from:to:)` when it is another.
  public init(
    services: Informer, slices: Informer, nodeName: String, podRange: String, nodePodRange: String,
    tableName: String = "taffrail", node: @escaping @Sendable () -> JSONValue?
  ) {
    self.nodeName = nodeName
    self.node = node
    health = HealthPorts(node: node, logger: logger)
    self.podRange = podRange
    self.nodePodRange = nodePodRange
    self.tableName = tableName
    flushes = FlushDetector(table: tableName, chain: "prerouting")
    self.services = services
    self.slices = slices
    slices.addIndex(Self.serviceIndex) { [Self.service(of: $0).description] }
    services.addHandler { [weak self] delta in
      guard let self else { return }
      statistics.withLock { $0.serviceChanged(now: .now) }
      changed([delta.key])
    }
    slices.addHandler { [weak self] delta in
      guard let self else { return }
      statistics.withLock { $0.sliceChanged(delta.key, old: delta.old, new: delta.new, now: .now) }
      changed([delta.old, delta.new].compactMap { $0.map(Self.service) })
    }
  }

  /// The `kubeproxy_*` metrics.
  public var metrics: [MetricFamily] { statistics.withLock { $0 }.families }

  private static func service(of slice: JSONValue) -> ObjectKey {
    ObjectKey(
      namespace: slice.meta.namespace, name: slice.meta.label("kubernetes.io/service-name") ?? "")
  }

  private func changed(_ keys: [ObjectKey]) {
    changedServices.withLock { $0.formUnion(keys) }
    health.changed()
    changes.mark()
  }

  public func nodeChanged(from old: JSONValue?, to new: JSONValue?) {
    if old.flatMap(Self.zone) != new.flatMap(Self.zone) { changed(services.list().map(\.key)) }
  }

  private static func zone(of node: JSONValue) -> String? {
    node.at("metadata", "labels", "topology.kubernetes.io/zone")?.stringValue
  }

  /// Runs until cancelled. Rules stay when it ends, so that services outlive the agent.
  public func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await self.reconcile() }
      group.addTask { await self.flushes.run { self.changes.mark() } }
      await group.next()
      group.cancelAll()
    }
    await health.shutDown()
  }

  private func followConnections() {
    let missing = ConnectionSettings.apply()
    if missing.isEmpty { return }
    logger.info(
      "long-lived service connections may break: cannot set \(missing.joined(separator: ", "))")
  }

  private func recordSync(since start: Int64, isFull: Bool, succeeded: Bool) {
    let nanoseconds = MonotonicClock.nowNanoseconds - start
    statistics.withLock {
      $0.syncEnded(isFull: isFull, succeeded: succeeded, nanoseconds: nanoseconds, now: .now)
    }
  }

  private func reconcile() async {
    // Rules made from half of what there is would cut services off.
    guard (try? await services.waitForSync()) != nil, (try? await slices.waitForSync()) != nil
    else { return }
    var rules = ServiceRules(
      tableName: tableName, nodeName: nodeName, podRange: podRange, nodePodRange: nodePodRange)
    while !Task.isCancelled {
      await changes.wait()
      if Task.isCancelled { return }
      // What changes together is written together.
      try? await Task.sleep(for: .milliseconds(20))
      changes.clear()
      let start = MonotonicClock.nowNanoseconds
      statistics.withLock { $0.syncStarted() }
      let keys = changedServices.withLock { exchange(&$0, with: []) }
      let zone = node().flatMap(Self.zone)
      for key in keys {
        rules.set(
          key, service: services[key],
          slices: slices.list(index: Self.serviceIndex, value: key.description), zone: zone)
      }
      if flushes.takeFlush() { rules.needsReplacement = true }
      let (isReplacement, sharedChains) = (rules.needsReplacement, rules.sharesChains)
      do {
        try await rules.write()
        recordSync(since: start, isFull: isReplacement, succeeded: true)
        flushes.expectRules(true)
        if isReplacement { followConnections() }
        if sharedChains, !rules.sharesChains {
          logger.notice("nft rejected shared chains; upgrade it if changes to Services are slow")
        }
        if let table = rules.takeUDPPorts() {
          udpPorts.withLock { $0 = table }
          await removeFlows(table.stale)
        }
        health.updated()
        if let checks = rules.takeHealthChecks() { await health.serve(checks) }
        logger.debug("updated \(keys.count) services")
      } catch {
        recordSync(since: start, isFull: isReplacement, succeeded: false)
        logger.error("cannot apply service rules: \(error)")
        health.changed()
        changes.mark()
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }
}

extension ServiceProxy {
  /// Moves clients that reuse a UDP source port off this node's DNS server, once that has released
  /// its lease. Also works after `run()` has returned.
  public func removeLocalDNSFlows() async {
    guard let table = udpPorts.withLock({ $0 }) else { return }
    await removeFlows(table.localDNSFlows)
  }

  /// Other protocols begin each connection anew, and so with the new rules.
  private func removeFlows(_ select: @escaping @Sendable ([UDPFlow]) -> [UDPFlow]) async {
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      OwnThread.run { [self] in
        do {
          let count = try ConnectionTable.removeFlows(select)
          statistics.withLock { $0.deletedConntrackEntries += count }
          if count > 0 { logger.debug("cleared \(count) stale UDP conntrack entries") }
        } catch {
          logger.warning("cannot clear stale UDP conntrack entries; clients may reach removed endpoints: \(error)")
        }
        continuation.resume()
      }
    }
  }
}

/// Runs `nft`, which must be on the PATH or in /usr/sbin.
enum NFT {
  struct Failure: Error, CustomStringConvertible { var description: String }

  /// Applies a ruleset in one transaction.
  static func apply(_ text: String) async throws {
    try await withCheckedThrowingContinuation {
      (continuation: CheckedContinuation<Void, any Error>) in
      // Waiting for a process blocks.
      OwnThread.run {
        continuation.resume(with: Result { try run(text) })
      }
    }
  }

  private static func run(_ text: String) throws {
    let result = try ChildProcess.run(["nft", "-f", "-"], input: Array(text.utf8))
    guard result.exit == .exited(0) else {
      throw Failure(description: String(decoding: result.errors.prefix(2_000), as: UTF8.self))
    }
  }
}
