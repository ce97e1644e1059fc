import ContainerRuntime
import PodNetwork

/// Rebuilds the CNI plugin's address records from the running sandboxes, so that a lost record
/// never gives a second pod the same address.
actor AddressRecordRepair {
  private let records: AddressRecords
  private let runtime: any RuntimeService
  /// The address of each ready sandbox, by ID; empty in the host's network.
  private var addresses: [String: String] = [:]

  init(_ settings: NodeNetworkSettings, runtime: any RuntimeService) {
    records = AddressRecords(ipamDirectory: settings.ipamDirectory, network: settings.cniNetwork)
    self.runtime = runtime
  }

  /// Call it before creating a sandbox.
  func repair() async throws {
    let sandboxes = try await runtime.listPodSandboxes(podUID: nil)
    var ready: [String: String] = [:]
    for sandbox in sandboxes where sandbox.state == .sandboxReady {
      var address = addresses[sandbox.id]
      // The sandbox may have been removed since it was listed.
      if address == nil { address = try? await runtime.podSandboxStatus(id: sandbox.id).network.ip }
      ready[sandbox.id] = address
    }
    addresses = ready
    try records.repair(addresses: ready, sandboxes: Set(sandboxes.map(\.id)))
  }
}
