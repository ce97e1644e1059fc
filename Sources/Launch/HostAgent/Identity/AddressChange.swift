import ClusterConfiguration
import ComponentHealth
import HostEnrollment
import KubernetesCore
import Supervision

/// A cluster address that an enrolled host's machine has lost, and the command that replaces it. Pure.
struct AddressChange: Sendable {
  let missing: [String]
  /// Has the words ADDRESS and TOKEN for values that the host cannot know.
  let command: String

  /// Returns nil if the machine has all cluster addresses of `host`.
  init?(
    of host: HostConfiguration, servers: [ClusterView.Server], record: MachineRecord,
    on machine: Machine
  ) {
    missing = host.addresses.cluster.filter { !machine.hasAddress($0) }
    guard !missing.isEmpty else { return nil }
    let addresses = host.addresses.cluster.map {
      machine.hasAddress($0) ? $0 : Self.successor(of: $0, host, record, on: machine) ?? "ADDRESS"
    }
    let option = " --address \(addresses.joined(separator: ","))"
    let others = servers.filter { $0.id != host.serverID }
    guard let server = others.first(where: { !addresses.contains($0.address) }) ?? others.first
    else {
      command = "taffrail init" + option
      return
    }
    // A server whose address this machine has now has probably got this host's in exchange.
    let reachable = addresses.contains(server.address) ? host.address : server.address
    command =
      host.joinCommand(
        through: HostPort(host: reachable, port: server.apiPort),
        needsToken: host.serverID == nil && missing != [host.address]) + option
  }

  var failure: ComponentFailure {
    ComponentFailure(
      cause:
        "this machine does not have the address \(missing.joined(separator: " or ")) any more, "
        + "so the other hosts cannot reach it there",
      remedy: "bring the address back or, if it has changed, run `\(command)`, which keeps all data"
        + (command.contains("ADDRESS") ? "; replace ADDRESS with the new one" : "")
        + (command.contains("https://") ? "; if that server has moved too, use its new URL" : "")
    )
  }

  /// Looks only at the recorded device, so that a private address is not replaced by a public one.
  private static func successor(
    of address: String, _ host: HostConfiguration, _ record: MachineRecord, on machine: Machine
  ) -> String? {
    var device = machine
    device.addresses.removeAll {
      !record.isClusterDevice($0.device, of: machine)
        || host.addresses.external.contains($0.address)
    }
    guard let family = IPAddress(address)?.family else { return nil }
    return device.defaultAddress(
      of: family, beside: device.addresses.first?.address,
      avoiding: host.addresses.additionalListeners)
  }
}

extension HostConfiguration {
  /// Returns the command that repeats this host's join, as a shell takes it.
  func joinCommand(through server: HostPort, needsToken: Bool = false) -> String {
    let url = server.host.contains(":") ? "'https://\(server)'" : "https://\(server)"
    return "taffrail join \(url)" + (needsToken ? " --token TOKEN" : "")
      + (serverID == nil ? "" : " --server")
  }

  /// Throws if a repeated `init` or `join` would leave this host without one of its addresses.
  func requireAddresses(on machine: Machine, servers: [ClusterView.Server], home: TaffrailHome)
    throws
  {
    guard
      let change = AddressChange(
        of: self, servers: servers, record: MachineRecord(home: home), on: machine)
    else { return }
    throw OperationError(change.failure.message)
  }
}

extension ConfiguredHost {
  /// Reads the machine's addresses, and the servers as the latest sync has stored them.
  var addressChange: AddressChange? {
    // Cheaper than `Machine.current`, for a service that polls.
    let present = Machine(name: "", addresses: InterfaceAddress.all(), routes: [])
    guard present.missingAddress(of: host) != nil else { return nil }
    return AddressChange(
      of: host, servers: ((try? ClusterView.load(home: home)) ?? view).servers,
      record: MachineRecord(home: home), on: .current)
  }
}

extension HostAddresses {
  /// Describes an address in the cluster's ranges, for a change that no other server checks.
  func rangeError(in settings: ClusterSettings) -> String? {
    HostRoute.overlap(addresses: cluster, routes: [], with: settings).map {
      "\($0); give another with --address"
    }
      ?? externalError(in: settings)
  }
}
