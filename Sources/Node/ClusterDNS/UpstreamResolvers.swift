import ClusterConfiguration
import KubernetesCore
import NIOCore
import PodNetwork

/// Chooses the resolvers for a name outside the cluster.
struct UpstreamResolvers: Sendable {
  private let stubDomains: [DNSName: [SocketAddress]]
  /// Nil to use the host's resolv.conf.
  private let configured: [SocketAddress]?
  private let resolverPath: String
  /// The addresses at which port 53 leads back to this server.
  private let ownAddresses: [IPAddress]

  init(_ configuration: ClusterDNS.Configuration) {
    let own = [configuration.address, configuration.clusterIP].compactMap { IPAddress($0) }
    func sockets(_ resolvers: [DNSSettings.Resolver]) -> [SocketAddress] {
      resolvers.filter { $0.port != 53 || !own.contains($0.address) }
        .compactMap { try? SocketAddress(ipAddress: $0.address.description, port: $0.port) }
    }
    let settings = configuration.settings
    stubDomains = settings.stubDomains.reduce(into: [:]) { result, entry in
      if let domain = DNSName(entry.key) { result[domain] = sockets(entry.value) }
    }
    configured = settings.upstreams.isEmpty ? nil : sockets(settings.upstreams)
    resolverPath = configuration.resolverPath
    ownAddresses = own
  }

  /// Returns those of the longest stub domain that contains `name`, or else the general ones.
  /// A name in a stub domain never goes to the general resolvers.
  func resolvers(for name: DNSName) -> [SocketAddress] {
    let domains = sequence(first: name, next: \.parent)
    return domains.lazy.compactMap { stubDomains[$0] }.first ?? configured ?? hostResolvers()
  }

  private func hostResolvers() -> [SocketAddress] {
    let file = ResolverConfiguration.read(path: resolverPath)
    // Where a loopback resolver was replaced, its address leads back to this server.
    let isReplaced = resolverPath != ResolverConfiguration.path
    return (isReplaced ? file.routableNameServers : file.nameServers)
      .filter { IPAddress($0).map(ownAddresses.contains) != true }
      .compactMap { try? SocketAddress(ipAddress: $0, port: 53) }
  }
}
