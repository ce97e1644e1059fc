import HTTPRelay
import JSONDocument
import Keyspace
import KubernetesCore
import Synchronization

/// Routes connections to pods through their kubelets, for a server whose host is not a node.
///
/// It needs no privileges and changes nothing in the host's network.
final class PodTunnels: Sendable {
  private static let maximumCachedOwners: Int = 4_096
  private static let nodes: Key = Key(resource: "nodes", group: "", namespace: nil, name: "")
  private static let rangePath: [[UInt8]] = [Array("spec".utf8), Array("podCIDR".utf8)]

  private let store: any EventStore
  private let kubelets: KubeletClient
  /// The key of the Node that last had each address, so that a request reads one Node.
  private let owners: Mutex<[String: Key]> = Mutex([:])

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
    let state = store.current()
    let cached = owners.withLock { $0[host] }.flatMap(state.get)
    if let node = cached.flatMap({ Self.node($0, owning: address) }) {
      return Tunnel(through: try kubelets.checkedBackend(of: node))
    }
    let owner = state.entries(prefix: Self.nodes).compactMap { entry in
      Self.node(entry, owning: address).map { (key: entry.key, node: $0) }
    }.min {
      ($0.node.meta.creationText, $0.node.meta.name) < (
        $1.node.meta.creationText, $1.node.meta.name
      )
    }
    guard let owner else { return nil }
    owners.withLock { owners in
      if owners.count >= Self.maximumCachedOwners { owners.removeAll() }
      owners[host] = owner.key
    }
    return Tunnel(through: try kubelets.checkedBackend(of: owner.node))
  }

  /// Parses a Node if it is a real host with `address` in its pod range.
  private static func node(_ entry: Entry, owning address: IPAddress) -> JSONValue? {
    guard let place = JSONScan.range(of: rangePath, in: entry.value) else { return nil }
    let text = String(decoding: entry.value[place].dropFirst().dropLast(), as: UTF8.self)
    guard IPRange(ipv4: text)?.contains(address) == true,
      let node = try? JSONValue(parsing: entry.value),
      node.meta.annotation(NodeAnnotation.hostNetwork) != nil
    else { return nil }
    return node
  }
}
