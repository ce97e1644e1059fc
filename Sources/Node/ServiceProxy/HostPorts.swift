import ChildProcesses
import Foundation
import JSONDocument
import KubernetesCore
import PodNetwork

/// Keeps a node's nftables rules equal to the host ports of its pods. Runs inside the node's
/// network namespace.
public actor HostPorts {
  private var ports: [String: [HostPort]] = [:]
  private let families: [IPFamily]
  /// One for each of `families`; empty if the kernel's are unknown.
  private var applied: [HostPortRules] = []
  private let flushes: FlushDetector
  private let health: NodeHealth
  private var isWriting = false
  private var waiters: [CheckedContinuation<Void, Never>] = []

  static let loopbackRouting = "/proc/sys/net/ipv4/conf/all/route_localnet"

  public init(families: [IPFamily], health: NodeHealth = NodeHealth()) {
    self.health = health
    self.families = families
    flushes = FlushDetector(
      families: families, table: ProxyTable.hostPorts.name, chain: "prerouting")
  }

  /// Takes over the pods that ran before this process, so that the first change of one does not
  /// cut off the others.
  public func adopt(_ pods: [JSONValue]) async {
    for pod in pods {
      let status = pod["status"]
      guard let uid = pod.at("metadata", "uid")?.stringValue,
        status?["phase"]?.stringValue == "Running"
      else { continue }
      let found = HostPort.of(pod, addresses: CoreV1.Pod(pod).reportedAddresses)
      if !found.isEmpty { ports[uid] = found }
    }
    // What fails here is tried again with the first pod.
    try? await write()
  }

  /// Rewrites the rules after a failure and whenever another program flushes them, until cancelled.
  public nonisolated func run() async {
    await withDiscardingTaskGroup { group in
      group.addTask { await self.flushes.run { try? await self.write() } }
      while await Tick.next(.seconds(2)) {
        if health.failure(of: .hostPorts) != nil { try? await write() }
      }
    }
  }

  /// Returns when the rules are in force; at once where nothing changes.
  ///
  /// - Throws: what `nft` or the kernel says against them. The next call tries again.
  public func set(_ new: [HostPort], ofPod uid: String) async throws {
    ports[uid] = new.isEmpty ? nil : new
    try await write()
  }

  private func write() async throws {
    do {
      try await writeRules()
      health.set(nil, of: .hostPorts)
    } catch {
      let cause = "cannot forward host ports: \(error)"
      health.set(ComponentFailure(cause: cause, remedy: NFT.remedy), of: .hostPorts)
      throw error
    }
  }

  private func writeRules() async throws {
    // One at a time, and each writes what all want by then.
    while isWriting { await withCheckedContinuation { waiters.append($0) } }
    let wanted = families.map { HostPortRules(family: $0, ports: ports.values.flatMap { $0 }) }
    if flushes.takeFlush() { applied = [] }
    if wanted == applied { return }
    isWriting = true
    defer {
      isWriting = false
      for waiter in waiters { waiter.resume() }
      waiters = []
    }
    try await NFT.apply(wanted.map(\.text).joined())
    flushes.expectRules(true)
    if let rules = wanted.first(where: { $0.family == .ipv4 }) {
      do {
        // Without it the kernel routes nothing from 127.0.0.1 to a pod, neither by these ports nor
        // by those of services. The rules keep others out.
        try Data("1\n".utf8).write(to: URL(fileURLWithPath: Self.loopbackRouting))
      } catch {
        // Where nobody asks for a port nothing is missed.
        if !rules.ports.isEmpty { throw error }
      }
    }
    for (new, old) in zip(wanted, exchange(&applied, with: wanted)) {
      let changed = new.udpPorts(changedFrom: old)
      if !changed.isEmpty { try await Self.removeFlows(to: changed, of: new.family) }
    }
  }

  /// A client of UDP that keeps its port would go on to the pod that had the node's port before.
  private static func removeFlows(to ports: Set<Int>, of family: IPFamily) async throws {
    // The kernel is asked in a way that blocks.
    _ = try await OwnThread.value {
      try ConnectionTable.removeFlows(of: family) { flows in
        flows.filter { ports.contains($0.destination.port) }
      }
    }
  }
}
