import ClusterConfiguration
import Foundation

/// Decides whether a host may join. Pure: the leader gathers the state and applies the result.
public struct JoinPolicy: Sendable {
  /// An admitted join.
  public struct Admission: Sendable, Hashable {
    public var record: HostRecord
    /// Abandoned records that held the name or the address, to be deleted first.
    public var released: [HostRecord]
  }

  /// The largest clock difference between a joining host and the cluster. Certificates are
  /// backdated by five minutes, which leaves room for later drift.
  public static let maximumSkewSeconds: TimeInterval = 60

  public var configuration: ClusterConfiguration
  public var records: [HostRecord]
  /// The names of the existing Nodes.
  public var nodes: Set<String>
  /// The Raft IDs of the voters and learners.
  public var members: Set<Int>
  public var directory: ServerDirectory
  public var now: Date

  public init(
    configuration: ClusterConfiguration, records: [HostRecord], nodes: Set<String>,
    members: Set<Int>, directory: ServerDirectory, now: Date
  ) {
    self.configuration = configuration
    self.records = records
    self.nodes = nodes
    self.members = members
    self.directory = directory
    self.now = now
  }

  /// Throws unless `token`, the stored token with the request's ID, permits the request.
  public static func authenticate(_ request: JoinRequest, token: TokenRecord?, now: Date)
    throws(EnrollmentError)
  {
    let create = "run `taffrail token create\(request.isServer ? " --server" : "")` on a server"
    guard let token, Secrets.hash(token.secret.utf8) == Secrets.hash(request.tokenSecret.utf8)
    else {
      throw EnrollmentError(401, "the token is invalid, expired or revoked; \(create)")
    }
    if let expiry = token.expiry, expiry <= now {
      throw EnrollmentError(401, "the token expired at \(expiry.formatted(.iso8601)); \(create)")
    }
    if request.isServer, token.role != .server {
      throw EnrollmentError(403, "a worker token cannot join a server; \(create)")
    }
  }

  /// Describes a clock difference that is too large; nil if it is acceptable.
  ///
  /// - Parameters:
  ///   - server: The server's time, in whole seconds, read between `sent` and `received`.
  public static func clockSkew(server: Date, sent: Date, received: Date) -> String? {
    let (ahead, behind) = (sent.timeIntervalSince(server), server.timeIntervalSince(received))
    guard max(ahead, behind) > maximumSkewSeconds else { return nil }
    return "clock skew: this host's clock is \(Int(max(ahead, behind))) s "
      + "\(ahead > 0 ? "ahead of" : "behind") the server's, and at most "
      + "\(Int(maximumSkewSeconds)) s are allowed; synchronize the clocks, for example with NTP"
  }

  /// Admits an authenticated request, or throws the reason to reject it.
  public func admit(_ request: JoinRequest) throws(EnrollmentError) -> Admission {
    var host = request.host
    if let error = host.validationError { throw EnrollmentError(400, error) }
    guard request.hostSecret.utf8.count >= 32, request.isServer || request.keys?.isValid == true
    else { throw EnrollmentError(400, "the request lacks a host secret or valid public keys") }
    let own = records.first { $0.isOwned(bySecret: request.hostSecret) }
    if let own, own.phase != .reserved || host.serverID != nil { return try readmit(request, own) }
    guard host.serverID == nil else { throw Self.removedServer }
    if !request.isServer { host.alternativeNames = [] }
    let rivals = records.filter {
      $0 == own || $0.host.name == host.name || conflicts(host, isServer: request.isServer, $0.host)
    }
    // The host's own reservation is left from an interrupted join, whose options may differ.
    let holders = rivals.filter { $0 != own && !isAbandoned($0) }
    try checkName(host.name, holder: holders.first { $0.host.name == host.name })
    try checkAddress(of: host, holder: holders.first)
    if let overlap = HostRoute.overlap(
      address: host.address, routes: request.routes, with: configuration)
    {
      throw EnrollmentError(409, "\(overlap); remove or renumber that network, then join again")
    }
    if request.isServer {
      guard members.count < Self.maximumServers || configuration.settings.etcd.isEnabled,
        let id = own?.host.serverID ?? directory.nextID(members: members)
      else {
        throw EnrollmentError(409, "the cluster has no room for another server; join as a worker")
      }
      host.serverID = id
    }
    return Admission(
      record: HostRecord(host: host, secret: request.hostSecret, phase: .reserved, joined: now),
      released: rivals)
  }

  /// The limit of `cluster.conf`, which is below Raft's.
  private static let maximumServers: Int = 9

  private static let removedServer: EnrollmentError = EnrollmentError(
    409, "this server was removed from the cluster; run `taffrail reset`, then join again")

  private func readmit(_ request: JoinRequest, _ own: HostRecord) throws(EnrollmentError)
    -> Admission
  {
    guard own.host.name == request.host.name, own.host.address == request.host.address,
      (own.host.serverID != nil) == request.isServer
    else {
      throw EnrollmentError(
        409,
        "this host already joined as a \(own.host.serverID == nil ? "worker" : "server") at "
          + "\(own.host.address); repeat the same options, or run `taffrail reset` first")
    }
    if let id = own.host.serverID, own.phase == .started, !members.contains(id) {
      throw Self.removedServer
    }
    return Admission(record: own, released: [])
  }

  private func checkName(_ name: String, holder: HostRecord?) throws(EnrollmentError) {
    guard nodes.contains(name) || holder != nil else { return }
    throw EnrollmentError(
      409,
      "duplicate name: the cluster already has a host or node named \(name); choose another with "
        + "--name. If that host is gone for good, run \(release(name, holder))")
  }

  private func checkAddress(of host: HostConfiguration, holder: HostRecord?)
    throws(EnrollmentError)
  {
    if let holder {
      throw EnrollmentError(
        409,
        "duplicate address: host \(holder.host.name) already uses \(host.address) or an address "
          + "given with --san; choose another. If that host is gone for good, run "
          + release(holder.host.name, holder))
    }
    // Every API server's certificate has 127.0.0.1, so no kubelet's may.
    let isLocalCluster = configuration.host?.address.hasPrefix("127.") == true
    guard host.address != "127.0.0.1", host.address.hasPrefix("127.") == isLocalCluster else {
      throw EnrollmentError(
        409,
        "the other hosts cannot reach this one at \(host.address); give another with --address")
    }
  }

  /// Whether two hosts share an address, or a worker's certificate would be valid for a server.
  private func conflicts(_ first: HostConfiguration, isServer: Bool, _ second: HostConfiguration)
    -> Bool
  {
    first.address == second.address || !isServer && second.alternativeNames.contains(first.address)
      || second.serverID == nil && first.alternativeNames.contains(second.address)
  }

  /// Whether a join never completed, or the administrator removed the host's server and Node.
  private func isAbandoned(_ record: HostRecord) -> Bool {
    if nodes.contains(record.host.name) || record.host.serverID.map(members.contains) == true {
      return false
    }
    return switch record.phase {
    case .reserved: now.timeIntervalSince(record.joined) > HostRecord.reservationSeconds
    case .configured: false
    case .started: true
    }
  }

  /// Returns the commands that release a host's name and address.
  private func release(_ name: String, _ record: HostRecord?) -> String {
    var commands: [String] = []
    if let id = record?.host.serverID, members.contains(id) {
      commands.append("taffrail cluster remove \(id)")
    }
    if nodes.contains(name) { commands.append("kubectl delete node \(name)") }
    if let record, record.phase != .started {
      commands.append("kubectl -n kube-system delete secret \(HostRecord.objectName(host: name))")
    }
    return commands.map { "`\($0)`" }.joined(separator: " and ")
  }
}
