import ClusterConfiguration
import KubernetesClient

extension KubeConfiguration {
  public var address: HostPort { HostPort(host: host, port: port) }

  /// Returns the same credentials for the server at `address`.
  public func connecting(to address: HostPort) -> KubeConfiguration {
    guard address != self.address else { return self }
    var direct = self
    // Both describe the kubeconfig's own address, which may be a gateway.
    (direct.pathPrefix, direct.tlsServerName) = ("", nil)
    direct.server = "https://\(address)"
    direct.host = address.host
    direct.port = address.port
    return direct
  }
}
