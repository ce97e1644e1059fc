import ClusterConfiguration
import KubernetesClient

extension KubeConfiguration {
  public var address: HostPort { HostPort(host: host, port: port) }

  /// Returns the same credentials for the server at `address`.
  public func connecting(to address: HostPort) -> KubeConfiguration {
    var direct = self
    direct.server = "https://\(address)"
    direct.host = address.host
    direct.port = address.port
    return direct
  }
}
