import ChildProcesses
import Foundation
import JSONDocument

/// Keeps a node's nftables rules equal to the host ports of its pods. Runs inside the node's
/// network namespace.
public actor HostPorts {
  private var ports: [String: [HostPort]] = [:]
  private var applied: HostPortRules?
  private let flushes: FlushDetector = FlushDetector(
    table: HostPortRules(ports: []).tableName, chain: "prerouting")
  private var isWriting = false
  private var waiters: [CheckedContinuation<Void, Never>] = []

  private static let loopbackRouting = "/proc/sys/net/ipv4/conf/all/route_localnet"

  public init() {}

  /// Takes over the pods that ran before this process, so that the first change of one does not
  /// cut off the others.
  public func adopt(_ pods: [JSONValue]) async {
    for pod in pods {
      let status = pod["status"]
      guard let uid = pod.at("metadata", "uid")?.stringValue,
        status?["phase"]?.stringValue == "Running"
      else { continue }
      let found = HostPort.of(pod, address: status?["podIP"]?.stringValue ?? "")
      if !found.isEmpty { ports[uid] = found }
    }
    // What fails here is tried again with the first pod.
    try? await write()
  }

  /// Rewrites the rules whenever another program flushes them, until cancelled.
  public nonisolated func run() async {
    await flushes.run { try? await self.write() }
  }

  /// Returns when the rules are in force; at once where nothing changes.
  ///
  /// - Throws: what `nft` or the kernel says against them. The next call tries again.
  public func set(_ new: [HostPort], ofPod uid: String) async throws {
    ports[uid] = new.isEmpty ? nil : new
    try await write()
  }

  private func write() async throws {
    // One at a time, and each writes what all want by then.
    while isWriting { await withCheckedContinuation { waiters.append($0) } }
    let wanted = HostPortRules(ports: ports.values.flatMap { $0 }.sorted())
    if flushes.takeFlush() { applied = nil }
    if wanted == applied { return }
    isWriting = true
    defer {
      isWriting = false
      for waiter in waiters { waiter.resume() }
      waiters = []
    }
    try await NFT.apply(wanted.text)
    flushes.expectRules(true)
    do {
      // Without it the kernel routes nothing from 127.0.0.1 to a pod, neither by these ports nor by
      // those of services. The rules keep others out.
      try Data("1\n".utf8).write(to: URL(fileURLWithPath: Self.loopbackRouting))
    } catch {
      // Where nobody asks for a port nothing is missed.
      if !wanted.ports.isEmpty { throw error }
    }
    let changed = applied.map { wanted.udpPorts(changedFrom: $0) } ?? []
    applied = wanted
    if !changed.isEmpty { try await Self.removeFlows(to: changed) }
  }

  /// A client of UDP that keeps its port would go on to the pod that had the node's port before.
  private static func removeFlows(to ports: Set<Int>) async throws {
    // The kernel is asked in a way that blocks.
    _ = try await OwnThread.value {
      try ConnectionTable.removeFlows { flows in
        flows.filter { ports.contains($0.destination.port) }
      }
    }
  }
}
