import ClusterConfiguration
import Foundation
import JSONDocument
import KubernetesCore

// The addresses at which the source's nodes serve Services.
extension SourceConfiguration {
  /// The routable IP addresses in k3s's `--tls-san` and `--server`.
  var apiAddresses: [IPAddress] {
    nodeFlags.values.flatMap { flags -> [String] in
      let urls = flags.values(of: "server") + flags.values(of: "s")
      return flags.items(of: "tls-san") + urls.compactMap { URL(string: $0)?.host }
    }.filter(HostAddresses.isValidExternal).compactMap { IPAddress($0) }
  }

  func usesVPN(on node: String) -> Bool {
    nodeFlags[node]?.contains { $0.name.hasPrefix("vpn-auth") } == true
      || nodeVariables[node]?.contains { $0.hasPrefix("K3S_VPN_AUTH") } == true
  }

  /// Whether k3s was told which address to use, which suggests that the host has another.
  func choosesAddress(on node: String) -> Bool {
    usesVPN(on: node)
      || nodeFlags[node]?.contains { ["node-ip", "i", "flannel-iface"].contains($0.name) } == true
  }

  /// Returns the addresses of k3s's `--node-external-ip`. Those of a cloud provider are left out.
  func externalAddresses(of node: CoreV1.Node) -> [String] {
    let provider = node.spec.providerID
    var texts = nodeFlags[node.metadata.name]?.items(of: "node-external-ip") ?? []
    if isK3s, provider.isEmpty || provider.hasPrefix("k3s://") {
      texts += node.status.addresses.filter { $0.type == "ExternalIP" }.map(\.address)
    }
    var seen: Set<String> = []
    return texts.map { IPAddress($0)?.description ?? $0 }.filter { seen.insert($0).inserted }
  }

  /// Returns the ranges of a node's addresses on which kube-proxy opens node ports; nil for all.
  func nodePortRanges(of node: CoreV1.Node) -> [IPRange]? {
    let flags = (nodeFlags[node.metadata.name] ?? []).values(of: "kube-proxy-arg").map(Self.split)
    let given =
      flags.items(of: "nodeport-addresses")
      + (proxyConfiguration["nodePortAddresses"]?.arrayValue ?? []).compactMap(\.stringValue)
    let mode = flags.values(of: "proxy-mode").last ?? proxyConfiguration["mode"]?.stringValue
    guard given == ["primary"] || given.isEmpty && mode == "nftables" else {
      return given.isEmpty ? nil : given.compactMap { IPRange($0) }
    }
    return LoadBalancerMember(node).internalAddresses.compactMap {
      IPRange(first: $0, prefixLength: $0.isIPv6 ? 128 : 32)
    }
  }
}
