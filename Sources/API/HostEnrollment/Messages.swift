import ClusterConfiguration
import Foundation

/// The paths and JSON encoding of the enrollment routes.
///
/// The routes need no API credentials: a request carries a join token or a host secret in its body.
public enum Wire {
  public static let authorityPath: String = "/taffrail/ca"
  /// The query parameter of `authorityPath` with the ID of a pre-shared token.
  public static let tokenIDParameter: String = "tokenID"
  public static let joinPath: String = "/taffrail/join"
  public static let hostPath: String = "/taffrail/host"
  /// Takes a `HostRequest`, whose action it ignores, and streams `HostHeartbeat`s.
  public static let watchPath: String = "/taffrail/host/watch"

  public static func encode(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    encoder.dateEncodingStrategy = .iso8601
    return Array(try encoder.encode(value))
  }

  public static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws
    -> Value
  {
    let decoder = JSONDecoder()
    decoder.dateDecodingStrategy = .iso8601
    return try decoder.decode(type, from: Data(bytes))
  }
}

/// The response to `GET /taffrail/ca`. It is untrusted until `JoinToken.trusts` it.
public struct AuthorityResponse: Sendable, Codable {
  public var certificate: String
  /// The server's clock, which explains a TLS failure caused by clock skew.
  public var time: Date
  /// Nil from an earlier build.
  public var cluster: ClusterIdentity?
  /// Nil from an earlier build. It only guides the host's own checks; the join is validated again.
  public var network: NetworkRequirements?
  /// An HMAC of the CA's pin, if the request named a valid pre-shared token.
  public var signature: String?
  /// The server's place, without a signature; nil from an earlier build.
  public var history: HistoryMark?
  /// Nil from an earlier build, which drops external addresses and denies a Node that has any.
  public var acceptsExternalAddresses: Bool?

  public init(
    certificate: String, time: Date, cluster: ClusterIdentity? = nil,
    network: NetworkRequirements? = nil
  ) {
    self.network = network
    self.certificate = certificate
    self.time = time
    self.cluster = cluster
  }
}

/// The body of `POST /taffrail/join`. Repeating a request with the same `hostSecret` is idempotent.
public struct JoinRequest: Sendable, Codable {
  /// Empty if a host that has joined relies on `hostSecret` alone.
  public var tokenID: String
  public var tokenSecret: String
  public var hostSecret: String
  /// The joining host. `serverID` is set only if a configured server repeats its join.
  public var host: HostConfiguration
  public var isServer: Bool
  /// The host's routes, checked against the cluster's ranges.
  public var routes: [HostRoute]
  /// The keys to certify; nil for a server, which issues its own certificates.
  public var keys: NodePublicKeys?
  /// The ID of the cluster in which `host.serverID` was allocated; nil if unknown.
  public var clusterID: String?
  /// The secret of the host whose disk this machine has, and whose name it takes over.
  public var formerSecret: String?
  /// The client certificate of a configured host's node, in PEM.
  public var certificate: String?

  public var hasToken: Bool { !tokenID.isEmpty }

  public init(
    token: JoinToken?, hostSecret: String, host: HostConfiguration, isServer: Bool,
    routes: [HostRoute], keys: NodePublicKeys?
  ) {
    (tokenID, tokenSecret) = (token?.id ?? "", token?.secret ?? "")
    self.hostSecret = hostSecret
    self.host = host
    self.isServer = isServer
    self.routes = routes
    self.keys = keys
  }
}

public struct JoinResponse: Sendable, Codable {
  /// The ID that replicas and data directories of this cluster carry, in hexadecimal.
  public var clusterID: String
  public var view: ClusterView
  /// For a server: its Raft ID.
  public var serverID: Int?
  /// For a server: the contents of `ClusterPKI.sharedFiles`, by name.
  public var sharedFiles: [String: String]?
  /// For a worker: its certificates.
  public var certificates: NodeCertificates?

  public init(clusterID: String, view: ClusterView) {
    self.clusterID = clusterID
    self.view = view
  }
}

/// The body of `POST /taffrail/host`, sent by a host that has joined.
public struct HostRequest: Sendable, Codable {
  public enum Action: String, Sendable, Codable {
    /// Confirms that the host stored its configuration, and reports its status.
    case status
    /// Sent by a running host, periodically unless it has a watch. The first one adds its server as
    /// a learner.
    case sync
    /// Removes the host's server from the membership. It must keep running until this succeeds.
    case leave
    /// Deletes the host's Node and releases its name.
    case unregister
    /// Moves the host to this cluster, which succeeds its own. A server gets a new Raft ID.
    case rejoin
  }

  public var action: Action
  public var name: String
  public var secret: String
  /// The keys of a worker whose certificates are due for renewal.
  public var keys: NodePublicKeys?
  /// The host's cluster. A server of another cluster accepts only `rejoin`.
  public var cluster: ClusterIdentity?
  /// The newest place that the host has seen. A server that lacks it rejects the request.
  public var history: HistoryMark?
  /// The servers that the host knows, which a stale server names in its remedy.
  public var servers: [ClusterView.Server]?
  /// For `rejoin`: the host's current configuration.
  public var host: HostConfiguration?
  /// The Raft ID of the host's server.
  public var serverID: Int?
  /// For `sync`: the enrollment in the node's certificates.
  public var enrollment: EnrollmentID?
  /// For `sync`: the mark of the previous response.
  public var mark: StoreMark?
  /// For `sync`: the lasting failures of the host's service.
  public var failure: String?

  public init(_ action: Action, name: String, secret: String, keys: NodePublicKeys? = nil) {
    self.action = action
    self.name = name
    self.secret = secret
    self.keys = keys
  }

  /// Adds the part of the cluster's history that the host has seen.
  public mutating func attest(_ view: ClusterView?) {
    (history, servers) = (view?.history, view?.history == nil ? nil : view?.servers)
  }
}

public struct HostResponse: Sendable, Codable {
  public var view: ClusterView
  /// The Raft state of the host's server: `voter`, `learner`, `leaving` or `none`.
  public var member: String?
  /// For `status`: nil if the host's Node is Ready, and otherwise the reason.
  public var nodeNotReady: String?
  /// For `status`: whether a cloud controller manager has yet to initialize the host's Node.
  public var nodeAwaitsCloudProvider: Bool?
  public var certificates: NodeCertificates?
  /// For the `rejoin` of a server: its Raft ID in this cluster.
  public var serverID: Int?
  /// For `sync`: the number of hosts in the cluster, by which a worker paces its requests.
  public var hostCount: Int?
  /// For `sync`: the enrollment that this server puts into the host's certificates.
  public var enrollment: EnrollmentID?
  /// For `sync`.
  public var mark: StoreMark?
  /// For `sync`: whether the store has lost the revision of the request's mark.
  public var isReverted: Bool?
  /// For a worker's `sync`: the `version` of `view`; nil from a server without watches.
  public var viewVersion: String?

  public init(view: ClusterView, member: String?) {
    self.view = view
    self.member = member
  }
}

/// The error response of an enrollment route.
public struct EnrollmentError: Error, Sendable, Hashable, Codable, CustomStringConvertible {
  /// The status of a request that reached a server of another cluster or an older history.
  public static let misdirected: Int = 421

  /// The HTTP status. With 503, the client may retry.
  public var code: Int
  public var message: String
  /// The `HOST:PORT` of the leader, if the request must be sent there.
  public var leader: String?
  /// The enrollment that this history has had and removed. Its host must stop its pods.
  public var removed: EnrollmentID?
  /// Accompanies `removed` for hosts of 0.5.0, whose servers also set it for an unknown host.
  public var isDisowned: Bool?
  /// Set on a 503 while the server does work that ends by itself, so that the client keeps trying.
  public var isInProgress: Bool?

  public init(_ code: Int, _ message: String, leader: String? = nil) {
    self.code = code
    self.message = message
    self.leader = leader
  }

  /// Returns a 503 with `isInProgress`.
  public static func inProgress(_ message: String) -> EnrollmentError {
    var error = EnrollmentError(503, message)
    error.isInProgress = true
    return error
  }

  public var description: String { message }
}
