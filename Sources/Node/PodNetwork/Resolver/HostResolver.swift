import Foundation
import KubernetesCore

/// Chooses the resolv.conf for pods and cluster DNS.
///
/// A resolver on a loopback address, such as the stub of systemd-resolved, cannot be reached from
/// another network namespace. Such resolvers list their upstream servers in a second file.
public struct HostResolver: Sendable, Hashable {
  /// The files of systemd-resolved, NetworkManager, and dnsmasq under resolvconf.
  static let upstreamPaths = [
    "/run/systemd/resolve/resolv.conf", "/run/NetworkManager/no-stub-resolv.conf",
    "/run/dnsmasq/resolv.conf",
  ]

  /// The file to use.
  public private(set) var path: String = ResolverConfiguration.path
  /// The IPv4 loopback nameservers of /etc/resolv.conf that `path` replaces.
  public private(set) var replacedServers: [String] = []
  /// Set if the host has only loopback nameservers and their upstream servers are unknown.
  public private(set) var warning: String?

  /// Inspects this host.
  public init() {
    self.init { FileManager.default.fileExists(atPath: $0) ? .read(path: $0) : nil }
  }

  /// - Parameter read: Returns the contents of a file, or nil if it does not exist.
  init(read: (String) -> ResolverConfiguration?) {
    let servers = read(ResolverConfiguration.path)?.nameServers ?? []
    guard !servers.isEmpty, servers.allSatisfy(ResolverConfiguration.isLoopback) else { return }
    let files = Self.upstreamPaths.compactMap { path in read(path).map { (path, $0) } }
    let usable = files.first { !$0.1.nameServers.allSatisfy(ResolverConfiguration.isLoopback) }
    // A file without servers gains them when the host comes online.
    if let chosen = usable ?? files.first {
      path = chosen.0
      replacedServers = servers.filter { IPAddress(ipv4: $0)?.isLoopback == true }
    }
    guard usable == nil else { return }
    warning =
      "\(ResolverConfiguration.path) lists only loopback nameservers "
      + "(\(servers.joined(separator: ", "))) and their upstream servers are unknown, so image "
      + "pulls and pods cannot resolve external names. Add a nameserver that is not on loopback."
  }
}

extension ResolverConfiguration {
  static func isLoopback(_ server: String) -> Bool {
    server.hasPrefix("127.") || ["::1", "0.0.0.0", "::"].contains(server)
  }

  /// The nameservers that another network namespace can reach.
  public var routableNameServers: [String] { nameServers.filter { !Self.isLoopback($0) } }
}
