import JSONDocument
import KubernetesCore

extension ServerStatus {
  /// The recent duration of a sync of this server's log.
  public var syncMilliseconds: Int64? {
    get { json[optional: "syncMilliseconds"] }
    set { json[optional: "syncMilliseconds"] = newValue }
  }

  /// Returns this server's view of another one.
  public func peer(_ id: Int64?) -> Peer? { peers?.first { $0.id == id } }

  /// The IDs of the voting members.
  public var voters: [Int64] { (members ?? []).filter { $0.member == "voter" }.compactMap(\.id) }

  /// Returns `server 2`, followed by its host's name in parentheses if it has one.
  public func label(ofServer id: Int64) -> String {
    "server \(id)" + (members?.first { $0.id == id }?.name.map { " (\($0))" } ?? "")
  }
}

extension ServerStatus.Peer {
  /// The recent round trip to the peer.
  public var roundTripMilliseconds: Int64? {
    get { json[optional: "roundTripMilliseconds"] }
    set { json[optional: "roundTripMilliseconds"] = newValue }
  }

  /// The sync time that the peer last reported. Releases before 0.7.0 report none.
  public var syncMilliseconds: Int64? {
    get { json[optional: "syncMilliseconds"] }
    set { json[optional: "syncMilliseconds"] = newValue }
  }
}
