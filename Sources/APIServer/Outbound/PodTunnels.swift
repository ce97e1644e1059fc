import HTTPRelay
import JSONDocument
import Keyspace
import KubernetesCore

/// Routes connections to pods through their kubelets, for a server whose host is not a node.
///
/// It needs no privileges and changes nothing in the host's network.
struct PodTunnels: Sendable {
  private static let nodes: Key = Key(resource: "nodes", group: "", namespace: nil, name: "")
  private static let rangePath: [[UInt8]] = [Array("spec".utf8), Array("podCIDR".utf8)]

  private let store: any EventStore
  private let kubelets: KubeletClient

  /// Returns nil for a server that connects to pods directly.
  init?(_ configuration: APIServerConfiguration, store: any EventStore) throws {
    guard configuration.tunnelsToPods else { return nil }
    self.store = store
    kubelets = try KubeletClient(configuration, contexts: TLSContexts())
  }

  /// Returns the tunnel to an address; nil unless it is in the pod range of a real host.
  ///
  /// Of several nodes with the address in their range the oldest counts, as it does for routes.
  func tunnel(to host: String) throws(APIStatus) -> Tunnel? {
    guard let address = IPAddress(ipv4: host) else { return nil }
    let owners = store.current().entries(prefix: Self.nodes).compactMap { entry -> JSONValue? in
      guard let place = JSONScan.range(of: Self.rangePath, in: entry.value) else { return nil }
      let text = String(decoding: entry.value[place].dropFirst().dropLast(), as: UTF8.self)
      guard IPRange(ipv4: text)?.contains(address) == true else { return nil }
      return try? JSONValue(parsing: entry.value)
    }
    let node = owners.filter { $0.meta.annotation(NodeAnnotation.hostNetwork) != nil }
      .min { ($0.meta.creationText, $0.meta.name) < ($1.meta.creationText, $1.meta.name) }
    guard let node else { return nil }
    return Tunnel(through: try kubelets.checkedBackend(of: node))
  }
}
