import KubernetesCore
import PodNetwork

/// An nftables table of this module. It exists once per IP family of the cluster.
public enum ProxyTable: Sendable {
  case services
  case hostPorts
  case policies

  var name: String {
    switch self {
    case .services: OverlayPlan.serviceTable
    case .hostPorts: "taffrail-host-ports"
    case .policies: "taffrail-policies"
    }
  }

  /// Deletes the tables that an earlier run left, for a part of the node that is now disabled.
  ///
  /// Does nothing on a host without them or without `nft`.
  public func remove() async throws {
    let listing = await CommandRunner.run(Command(["nft", "list", "tables"])).output
    try await CommandRunner.check(removal(listing: listing))
  }

  /// Returns the commands of `remove`, given the output of `nft list tables`.
  func removal(listing: String) -> [Command] {
    let lines = listing.split(separator: "\n")
    return IPFamily.allCases.flatMap { family -> [Command] in
      guard lines.contains("table \(family.nftName) \(name)") else { return [] }
      let deletion = Command(["nft", "delete", "table", family.nftName, name])
      guard self == .hostPorts, family == .ipv4 else { return [deletion] }
      // Only this table keeps other machines from the host's 127.0.0.0/8 while the setting is on.
      return [Command(["tee", HostPorts.loopbackRouting], input: "0\n"), deletion]
    }
  }
}
