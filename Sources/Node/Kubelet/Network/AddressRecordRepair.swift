import ContainerRuntime
import PodNetwork

/// Rebuilds the CNI plugin's address records from the running sandboxes, so that a lost record
/// never gives a second pod the same address.
actor AddressRecordRepair {
  private let records: AddressRecords
  private let runtime: any RuntimeService
  private let unreported: UnreportedAddresses
  /// The addresses of each ready sandbox, by ID; empty in the host's network.
  private var addresses: [String: [String]] = [:]
  /// The newest pass, and whether it has yet to list the sandboxes.
  private var pass: Task<Void, any Error>?
  private var isPassQueued: Bool = false

  init(_ settings: NodeNetworkSettings, runtime: any RuntimeService) {
    records = AddressRecords(ipamDirectory: settings.ipamDirectory, network: settings.cniNetwork)
    self.runtime = runtime
    unreported = UnreportedAddresses(ranges: settings.clusterRanges)
  }

  /// Call it before creating a sandbox. Pods that start together share a pass over all sandboxes.
  func repair() async throws {
    if !isPassQueued {
      isPassQueued = true
      pass = Task { [previous = pass] in
        _ = await previous?.result
        isPassQueued = false
        try await runPass()
      }
    }
    try await pass?.value
  }

  private func runPass() async throws {
    let sandboxes = try await runtime.listPodSandboxes(podUID: nil)
    var ready: [String: [String]] = [:]
    var pending: Set<String> = []
    for sandbox in sandboxes where sandbox.state == .sandboxReady {
      ready[sandbox.id] = addresses[sandbox.id]
      // The sandbox may have been removed since it was listed.
      guard ready[sandbox.id] == nil,
        let status = try? await runtime.podSandboxStatus(id: sandbox.id)
      else { continue }
      let reported = [status.network.ip] + status.network.additionalIps.map(\.ip)
      let found = unreported.completing(reported.filter { !$0.isEmpty })
      ready[sandbox.id] = found
      if status.awaitsAddress || unreported.lacksFamily(found) { pending.insert(sandbox.id) }
    }
    addresses = ready.filter { !pending.contains($0.key) }
    try records.repair(addresses: ready, sandboxes: Set(sandboxes.map(\.id)))
  }
}
