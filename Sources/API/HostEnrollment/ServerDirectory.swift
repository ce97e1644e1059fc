import ClusterConfiguration
import JSONDocument

/// The names and API addresses of the servers, by Raft ID: the ConfigMap
/// `kube-system/taffrail-servers`. Raft's membership decides which entries count.
public struct ServerDirectory: Sendable, Hashable, Codable {
  public static let objectName: String = "taffrail-servers"
  public static let key: String = "servers.json"

  public private(set) var servers: [ClusterView.Server] = []
  /// The highest ID allocated so far.
  public private(set) var lastID: Int = 0

  /// Reads the ConfigMap. A missing or invalid one is empty, and each server adds itself again.
  public init(object: JSONValue?) {
    guard let text = object?.at("data", Self.key)?.stringValue,
      let stored = try? Wire.decode(Self.self, from: Array(text.utf8))
    else { return }
    self = stored
  }

  public subscript(id: Int) -> ClusterView.Server? { servers.first { $0.id == id } }

  /// Adds `server`, replacing entries with its ID or name.
  public mutating func insert(_ server: ClusterView.Server) {
    servers.removeAll { $0.id == server.id || $0.name == server.name }
    servers = (servers + [server]).sorted { $0.id < $1.id }
    lastID = max(lastID, server.id)
  }

  public mutating func remove(id: Int) { servers.removeAll { $0.id == id } }

  /// Returns the Raft ID of `host`, unless another server has it. Host records outlive a restore,
  /// after which IDs are allocated from 1 again.
  public func serverID(of host: HostConfiguration) -> Int? {
    host.serverID.flatMap { self[$0]?.name ?? host.name == host.name ? $0 : nil }
  }

  /// Returns an ID for a new server; nil if all 255 are in use.
  ///
  /// A removed server may still run, so IDs are reused only after all have been allocated once.
  public func nextID(members: Set<Int>) -> Int? {
    let highest = max(lastID, members.max() ?? 0)
    if highest < 255 { return highest + 1 }
    return (1...255).first { !members.contains($0) && self[$0] == nil }
  }
}

/// The location of the cluster settings: the ConfigMap `kube-system/taffrail-cluster`.
public enum ClusterSettingsObject {
  public static let name: String = "taffrail-cluster"
  public static let key: String = "cluster.conf"
}
