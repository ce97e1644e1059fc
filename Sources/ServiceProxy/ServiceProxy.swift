import ChildProcesses
import Foundation
import JSONDocument
import KubernetesClient
import Logging

/// Keeps a node's nftables rules equal to the cluster's services. Runs inside the node's network
/// namespace.
public final class ServiceProxy: Sendable {
  private let nodeName: String
  private let node: @Sendable () -> JSONValue?
  private let podRange: String
  private let nodePodRange: String
  private let tableName: String
  /// All Services and EndpointSlices, for others on this node; they run with the proxy.
  public let services: Informer
  public let slices: Informer
  private let logger = Logger(label: "taffrail.service-proxy")
  private let changes = Changes()
  private let health: HealthPorts
  private let flushes: FlushDetector

  /// - Parameters:
  ///   - podRange: of the whole cluster, in CIDR notation.
  ///   - node: the Node as the API has it; call `nodeChanged(from:to:)` when it is another.
  public init(
    client: any KubernetesClient, nodeName: String, podRange: String, nodePodRange: String,
    tableName: String = "taffrail", node: @escaping @Sendable () -> JSONValue?
  ) {
    self.nodeName = nodeName
    self.node = node
    health = HealthPorts(node: node, logger: logger)
    self.podRange = podRange
    self.nodePodRange = nodePodRange
    self.tableName = tableName
    flushes = FlushDetector(table: tableName, chain: "prerouting")
    services = Informer(client: client, resource: .services)
    slices = Informer(client: client, resource: .endpointSlices)
    let changed: Informer.Handler = { [changes, health] _ in
      health.changed()
      changes.mark()
    }
    services.addHandler(changed)
    slices.addHandler(changed)
  }

  public func nodeChanged(from old: JSONValue?, to new: JSONValue?) {
    if old.flatMap(Self.zone) != new.flatMap(Self.zone) { changes.mark() }
  }

  private static func zone(of node: JSONValue) -> String? {
    node.at("metadata", "labels", "topology.kubernetes.io/zone")?.stringValue
  }

  /// Runs until cancelled. Rules stay when it ends, so that services outlive the agent.
  public func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await self.services.run() }
      group.addTask { await self.slices.run() }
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

  private func reconcile() async {
    // Rules made from half of what there is would cut services off.
    guard (try? await services.waitForSync()) != nil, (try? await slices.waitForSync()) != nil
    else { return }
    var applied: Ruleset?
    while !Task.isCancelled {
      await changes.wait()
      if Task.isCancelled { return }
      // What changes together is written together.
      try? await Task.sleep(for: .milliseconds(20))
      changes.clear()
      let table = ServiceTable(
        services: services.list(), slices: slices.list(), nodeName: nodeName,
        zone: node().flatMap(Self.zone))
      let rules = Ruleset(
        tableName: tableName, podRange: podRange, nodePodRange: nodePodRange, table: table)
      if flushes.takeFlush() { applied = nil }
      if rules == applied {
        health.updated()
        await health.serve(table.healthChecks)
        continue
      }
      do {
        try await NFT.apply(applied.map { rules.text(replacing: $0) } ?? rules.text)
        flushes.expectRules(true)
        if applied == nil { followConnections() }
        let hasOtherUDP = table.udpPorts != applied?.table.udpPorts ?? []
        applied = rules
        if hasOtherUDP { await removeStaleFlows(table) }
        health.updated()
        await health.serve(table.healthChecks)
        logger.debug("\(table.ports.count) service ports")
      } catch {
        logger.error("cannot apply service rules: \(error)")
        // Perhaps others are in force than those that were written: then all are made anew.
        applied = nil
        health.changed()
        changes.mark()
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }
}

extension ServiceProxy {
  /// Other protocols begin each connection anew, and so with the new rules.
  private func removeStaleFlows(_ table: ServiceTable) async {
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      OwnThread.run { [logger] in
        do {
          let count = try ConnectionTable.removeFlows(table.stale)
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
