import ChildProcesses
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork
import Synchronization

/// Keeps the Service rules of one IP family current. A failure does not hold up the other family.
final class FamilyProxy: Sendable {
  /// The parts that the proxies of all families share.
  struct Context: Sendable {
    var nodeName: String
    var tableName: String
    var services: Informer
    /// Has the index `ServiceProxy.serviceIndex`.
    var slices: Informer
    var health: HealthPorts
    var nodeHealth: NodeHealth
    var ownNode: Informer
    var logger: Logger
  }

  let statistics: Mutex<ProxyStatistics>
  private let context: Context
  private let podRange: IPRange
  private let nodePodRange: IPRange?
  private let connectionSettings: ConnectionSettings?
  private let changes: Changes = Changes()
  private let flushes: FlushDetector
  /// The Services whose objects changed since the rules were last written.
  private let changedServices: Mutex<Set<ObjectKey>> = Mutex([])
  /// The UDP ports as last written.
  private let udpPorts: Mutex<ServiceTable?> = Mutex(nil)

  /// Creates the proxy for the family of `podRange`.
  ///
  /// - Parameter connectionSettings: Nil if the proxy of the other family applies them.
  init(
    _ context: Context, podRange: IPRange, nodePodRange: IPRange?,
    connectionSettings: ConnectionSettings?
  ) {
    self.context = context
    self.podRange = podRange
    self.nodePodRange = nodePodRange
    self.connectionSettings = connectionSettings
    statistics = Mutex(ProxyStatistics(family: podRange.family, now: .now))
    flushes = FlushDetector(
      families: [podRange.family], table: context.tableName, chain: "prerouting")
  }

  var family: IPFamily { podRange.family }
  private var health: HealthPorts { context.health }
  private var logger: Logger { context.logger }

  /// Queues Services for the next sync.
  func changed(_ keys: [ObjectKey]) {
    changedServices.withLock { $0.formUnion(keys) }
    health.changed(family)
    changes.mark()
  }

  /// Runs until cancelled.
  func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await self.reconcile() }
      group.addTask { await self.flushes.run { self.changes.mark() } }
      await group.next()
      group.cancelAll()
    }
  }

  private func applyConnectionSettings() {
    guard let missing = connectionSettings?.apply(), !missing.isEmpty else { return }
    logger.info("service connections may break: cannot set \(missing.joined(separator: ", "))")
  }

  private func recordSync(since start: Int64, isFull: Bool, succeeded: Bool) {
    let nanoseconds = MonotonicClock.nowNanoseconds - start
    statistics.withLock {
      $0.syncEnded(isFull: isFull, succeeded: succeeded, nanoseconds: nanoseconds, now: .now)
    }
  }

  /// Returns whether the informers have synced; false if cancelled. The rules of the previous run
  /// stay in force until then, and so do its health checks.
  private func waitForObjects() async -> Bool {
    await withTaskGroup(of: Bool.self) { group in
      group.addTask { [self] in
        var hadChecks = false
        while await Tick.next(.seconds(1)) {
          let checks = await RecordedHealthChecks.read(table: context.tableName, family: family)
          guard hadChecks || !checks.isEmpty, !Task.isCancelled else { continue }
          hadChecks = true
          health.set(checks, of: family)
          await health.serve()
        }
        return false
      }
      defer { group.cancelAll() }
      // Rules made from a partial list, or without the Node, would cut Services off.
      for informer in [context.services, context.slices, context.ownNode] {
        guard (try? await informer.waitForSync()) != nil else { return false }
      }
      return true
    }
  }

  private func reconcile() async {
    let (services, slices) = (context.services, context.slices)
    guard await waitForObjects() else { return }
    var rules = ServiceRules(
      tableName: context.tableName, nodeName: context.nodeName, podRange: podRange,
      nodePodRange: nodePodRange)
    while !Task.isCancelled {
      await changes.wait()
      if Task.isCancelled { return }
      // Batches changes that arrive together.
      try? await Task.sleep(for: .milliseconds(20))
      changes.clear()
      let start = MonotonicClock.nowNanoseconds
      statistics.withLock { $0.syncStarted() }
      let keys = changedServices.withLock { exchange(&$0, with: []) }
      let node = ProxyNode(context.ownNode.get(name: context.nodeName))
      for key in keys {
        let service = services[key]
        rules.set(
          key, service: service.map(node.forwarded),
          slices: slices.list(index: ServiceProxy.serviceIndex, value: key.description),
          zone: node.zone,
          isForwarded: service.map { node.forwardsAll(of: $0, family: family) } ?? true)
      }
      if flushes.takeFlush() { rules.needsReplacement = true }
      let (isReplacement, sharedChains) = (rules.needsReplacement, rules.sharesChains)
      do {
        try await rules.write()
        recordSync(since: start, isFull: isReplacement, succeeded: true)
        context.nodeHealth.set(nil, of: .serviceProxy, source: family.rawValue)
        flushes.expectRules(true)
        if isReplacement { applyConnectionSettings() }
        if sharedChains, !rules.sharesChains {
          logger.notice("nft rejected shared chains; upgrade it if changes to Services are slow")
        }
        if let table = rules.takeUDPPorts() {
          udpPorts.withLock { $0 = table }
          await removeFlows(table.stale)
        }
        health.updated(family)
        if let checks = rules.takeHealthChecks() {
          health.set(checks, of: family)
          await health.serve()
        }
        logger.debug("updated \(keys.count) \(family) services")
      } catch {
        recordSync(since: start, isFull: isReplacement, succeeded: false)
        let cause = "cannot apply \(family) service rules: \(error)"
        logger.error("\(cause)")
        context.nodeHealth.set(
          ComponentFailure(cause: cause, remedy: NFT.remedy), of: .serviceProxy,
          source: family.rawValue)
        health.changed(family)
        changes.mark()
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }

  /// Moves clients that reuse a UDP source port off this node's DNS server, once that has released
  /// its lease. Also works after `run()` has returned.
  func removeLocalDNSFlows() async {
    guard let table = udpPorts.withLock({ $0 }) else { return }
    await removeFlows(table.localDNSFlows)
  }

  /// Other protocols begin each connection anew, and so with the new rules.
  private func removeFlows(_ select: @escaping @Sendable ([UDPFlow]) -> [UDPFlow]) async {
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      OwnThread.run { [self] in
        do {
          let count = try ConnectionTable.removeFlows(of: family, select)
          statistics.withLock { $0.deletedConntrackEntries += count }
          if count > 0 { logger.debug("cleared \(count) stale UDP conntrack entries") }
        } catch {
          logger.warning(
            "cannot clear stale UDP conntrack entries; clients may reach removed endpoints: \(error)"
          )
        }
        continuation.resume()
      }
    }
  }
}
