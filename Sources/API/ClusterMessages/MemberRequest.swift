import JSONDocument
import Keyspace
import Raft

/// A request to change the members, or what the store keeps, as `taffrail cluster add` and its like send it to
/// `/taffrail/members` of the leader.
public enum MemberRequest: Sendable, Hashable {
  case change(MembershipChange)
  /// Another server shall lead.
  case transfer(to: ReplicaID)
  /// The history before a revision is to be forgotten.
  case compact(to: Revision)

  /// Explains why a cluster on etcd rejects membership changes.
  public static let etcdMembershipMessage: String =
    "this cluster runs on etcd, and its servers are stateless: start or stop them as needed. To "
    + "change etcd's own members, use `etcdctl member add`, `promote` or `remove`"
  /// Explains why a cluster on etcd has no leader to move or kill.
  public static let etcdLeaderMessage: String =
    "this cluster runs on etcd, so the Raft leader is an etcd member; find it with `etcdctl "
    + "endpoint status --cluster` and move it with `etcdctl move-leader`"

  public var json: JSONValue {
    func number(_ id: ReplicaID) -> JSONValue { .int(Int64(clamping: id)) }
    switch self {
    case .change(.add(let server, let host, let port, let votes)):
      return .object([
        "change": "add", "server": number(server), "host": .string(host), "port": JSONValue(port),
        "votes": .bool(votes),
      ])
    case .change(.promote(let server)):
      return .object(["change": "promote", "server": number(server)])
    case .change(.remove(let server)):
      return .object(["change": "remove", "server": number(server)])
    case .change(.replace(let server, let successor, let host, let port)):
      return .object([
        "change": "replace", "server": number(server), "by": number(successor),
        "host": .string(host), "port": JSONValue(port),
      ])
    case .change(.move(let server, let host, let port)):
      return .object([
        "change": "move", "server": number(server), "host": .string(host), "port": JSONValue(port),
      ])
    case .transfer(let server):
      return .object(["change": "transfer", "server": number(server)])
    case .compact(let revision):
      return .object(["change": "compact", "revision": number(revision)])
    }
  }

  /// `nil`: not such a request.
  public init?(json: JSONValue) {
    func number(_ key: String) -> ReplicaID? {
      json[key]?.intValue.flatMap { (1...255).contains($0) ? ReplicaID($0) : nil }
    }
    func address() -> (host: String, port: Int)? {
      guard let host = json["host"]?.stringValue, !host.isEmpty, host.utf8.count <= 253,
        let port = json["port"]?.intValue, (1...65_535).contains(port)
      else { return nil }
      return (host, Int(port))
    }
    if json["change"]?.stringValue == "compact" {
      guard let revision = json["revision"]?.intValue, revision >= 0 else { return nil }
      self = .compact(to: Revision(revision))
      return
    }
    guard let server = number("server"), let change = json["change"]?.stringValue else {
      return nil
    }
    switch change {
    case "promote": self = .change(.promote(server: server))
    case "remove": self = .change(.remove(server: server))
    case "transfer": self = .transfer(to: server)
    case "add":
      guard let (host, port) = address() else { return nil }
      self = .change(
        .add(server: server, host: host, port: port, votes: json["votes"]?.boolValue ?? true))
    case "move":
      guard let (host, port) = address() else { return nil }
      self = .change(.move(server: server, host: host, port: port))
    case "replace":
      guard let (host, port) = address(), let by = number("by") else { return nil }
      self = .change(.replace(server: server, by: by, host: host, port: port))
    default: return nil
    }
  }
}
