import ClusterConfiguration
import Foundation
import KubernetesCore

/// Decides whether a host may join. Pure: the leader gathers the state and applies the result.
public struct JoinPolicy: Sendable {
  /// An admitted join.
  public struct Admission: Sendable, Hashable {
    public var record: HostRecord
    /// Abandoned records that held the name or the address, to be deleted first.
    public var released: [HostRecord]
    /// The enrollment whose disk the host has. Its machine must have stopped, and its server must
    /// be removed first.
    public var replaced: HostRecord?
    /// The hosts that lose their address to this one. None may still respond there.
    public var displaced: [HostRecord] = []
  }

  /// The largest clock difference between a joining host and the cluster. Certificates are
  /// backdated by five minutes, which leaves room for later drift.
  public static let maximumSkewSeconds: TimeInterval = 60

  public var configuration: HostFiles
  public var records: [HostRecord]
  /// The names of the existing Nodes.
  public var nodes: Set<String>
  /// The Raft IDs of the voters and learners.
  public var members: Set<Int>
  public var directory: ServerDirectory
  public var now: Date
  /// The identity of this cluster.
  public var cluster: ClusterIdentity?
  /// The CA certificate, in PEM.
  public var authority: String = ""
  /// The source address of the request.
  public var clientAddress: String?
  /// Whether this history has ever had the enrollment of the request.
  public var knowsEnrollment: Bool = true

  public init(
    configuration: HostFiles, records: [HostRecord], nodes: Set<String>,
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

  /// Admits a request whose token, if any, is authenticated, or throws the reason to reject it.
  public func admit(_ request: JoinRequest) throws(EnrollmentError) -> Admission {
    var host = request.host
    if let error = host.validationError ?? host.familyError(in: configuration.podRanges.families)
      ?? host.addresses.externalError(in: configuration.cluster)
    {
      throw EnrollmentError(400, error)
    }
    guard request.hostSecret.utf8.count >= 32, request.isServer || request.keys?.isValid == true
    else { throw EnrollmentError(400, "the request lacks a host secret or valid public keys") }
    let own = records.first { $0.isOwned(bySecret: request.hostSecret) }
    if !request.hasToken { try authorizeWithoutToken(request, own) }
    if let own, own.phase != .reserved || host.serverID != nil {
      return try readmit(
        host, isServer: request.isServer, from: request.clusterID, routes: request.routes, own)
    }
    if !request.isServer { host.addresses.alternativeNames = [] }
    // The second case is a host that moved after the backup or snapshot that the store is from.
    if own == nil, let former = records.first(where: { $0.host.name == host.name }),
      request.formerSecret.map(former.isOwned) == true
        || !knowsEnrollment && !isAbandoned(former)
          && EnrollmentRules.isCertified(request, by: authority, after: former.joined)
    {
      return try replace(former, by: host, request)
    }
    // A worker that has lost its record keeps its Node.
    let hasNode =
      !request.isServer && !records.contains { $0.host.name == host.name }
      && EnrollmentRules.isCertified(request, by: authority)
    let released = try claim(
      host, isServer: request.isServer, routes: request.routes, own: own, hasNode: hasNode)
    let reserved = own.flatMap { directory.serverID(of: $0.host) }
    let former = host.serverID
    host.serverID = request.isServer ? reserved : nil
    if request.isServer, reserved == nil { host.serverID = try newID(avoiding: former) }
    return Admission(
      record: record(of: host, request, phase: .reserved),
      released: [own].compactMap { $0 } + released)
  }

  /// Admits the machine to which the disk of `former` has moved. It keeps the name and the Node.
  ///
  /// A server gets a new Raft ID, because the disk may be an older copy of the replica, and so that
  /// its peers reject the former machine.
  private func replace(
    _ former: HostRecord, by requested: HostConfiguration, _ request: JoinRequest
  )
    throws(EnrollmentError) -> Admission
  {
    guard (former.host.serverID != nil) == request.isServer else {
      throw EnrollmentError(
        409,
        "\(former.host.name) is a \(request.isServer ? "worker" : "server"); repeat the command "
          + "with that role, or choose another name with --name")
    }
    var host = requested
    let released = try claim(
      host, isServer: request.isServer, routes: request.routes, own: former, hasNode: true)
    host.serverID =
      request.isServer
      ? try newID(avoiding: [former.host.serverID, host.serverID].compactMap { $0 }.max()) : nil
    return Admission(
      record: record(of: host, request, phase: .configured), released: released, replaced: former)
  }

  private func record(of host: HostConfiguration, _ request: JoinRequest, phase: HostRecord.Phase)
    -> HostRecord
  {
    var record = HostRecord(host: host, secret: request.hostSecret, phase: phase, joined: now)
    // A server issues its own certificates, and may run a release that leaves the enrollment out.
    if !request.isServer { record.isCertified = true }
    return record
  }

  /// Admits a host of a preceding cluster, which has no token and so may change nothing.
  public func rejoin(_ host: HostConfiguration, from cluster: ClusterIdentity, _ own: HostRecord)
    throws(EnrollmentError) -> Admission
  {
    var recorded = own.host
    recorded.serverID = host.serverID
    guard
      host.serverID != nil || Set(host.addresses.external).isSubset(of: recorded.addresses.external)
    else {
      throw EnrollmentError(401, "the cluster does not know this host's external addresses")
    }
    guard own.heldAddresses == host.addresses.cluster, recorded.server == host.server else {
      throw EnrollmentError(
        409,
        "the cluster knows this host at \(own.host.addresses.clusterList), so it must repeat its join"
      )
    }
    return try readmit(recorded, isServer: host.serverID != nil, from: cluster.id, routes: [], own)
  }

  /// The limit of `cluster.conf`, which is below Raft's.
  private static let maximumServers: Int = 9

  /// Admits a host that has a record. It keeps its name and role, and may change its addresses.
  private func readmit(
    _ requested: HostConfiguration, isServer: Bool, from clusterID: String?, routes: [HostRoute],
    _ own: HostRecord
  ) throws(EnrollmentError) -> Admission {
    guard own.host.name == requested.name, (own.host.serverID != nil) == isServer else {
      throw EnrollmentError(
        409,
        "this host already joined as the \(own.host.serverID == nil ? "worker" : "server") "
          + "\(own.host.name); repeat the command with that name and role")
    }
    var record = own
    record.host = requested
    record.host.serverID = own.host.serverID
    if !isServer { record.host.addresses.alternativeNames = [] }
    var released: [HostRecord] = []
    var displaced: [HostRecord] = []
    if record.host.addresses != own.host.addresses || own.isDisplaced == true {
      displaced = try self.displaced(by: record.host)
      var remaining = self
      for index in records.indices where displaced.contains(records[index]) {
        remaining.records[index].isDisplaced = true
      }
      released = try remaining.claim(
        record.host, isServer: isServer, routes: routes, own: own, hasNode: true)
      record.isDisplaced = nil
    }
    guard isServer else {
      return Admission(record: record, released: released, displaced: displaced)
    }
    // A replica of another cluster, or of a removed member, must not come back under its ID.
    let isReplicaForeign =
      clusterID != nil && clusterID != cluster?.id && requested.serverID == own.host.serverID
    let isPending = own.phase != .started && directory.serverID(of: own.host) != nil
    if !isMember(own) && (!isPending || isReplicaForeign) {
      record.host.serverID = try newID(avoiding: requested.serverID)
      (record.phase, record.joined) = (.configured, now)
    } else if isReplicaForeign, !configuration.settings.etcd.isEnabled {
      throw EnrollmentError(
        409,
        "this host is a member with the replica of another cluster; run `taffrail cluster remove "
          + "\(own.host.serverID ?? 0)` on another server, then repeat `taffrail join --server`")
    }
    return Admission(record: record, released: released, displaced: displaced)
  }

  /// Checks that the name and addresses of `host` are free.
  ///
  /// - Returns: The abandoned records that hold them.
  private func claim(
    _ host: HostConfiguration, isServer: Bool, routes: [HostRoute], own: HostRecord?,
    hasNode: Bool = false
  ) throws(EnrollmentError) -> [HostRecord] {
    let rivals = records.filter {
      $0 != own && ($0.host.name == host.name || conflicts(host.addresses, isServer: isServer, $0))
    }
    let holders = rivals.filter { !isAbandoned($0) }
    if !hasNode { try checkName(host.name, holder: holders.first { $0.host.name == host.name }) }
    if own == nil, !hasNode,
      let server = directory.servers.first(where: {
        $0.name == host.name && members.contains($0.id)
      })
    {
      throw EnrollmentError(
        409,
        "duplicate name: \(host.name) is still server \(server.id); choose another with --name. If "
          + "that server is gone for good, run `taffrail cluster remove \(server.id)`")
    }
    try checkAddress(of: host, holder: holders.first)
    if let overlap = HostRoute.overlap(
      addresses: host.addresses.cluster, routes: routes, with: configuration.cluster)
    {
      throw EnrollmentError(409, "\(overlap); remove or renumber that network, then join again")
    }
    return rivals
  }

  /// - Parameter former: The host's previous ID, which names the directory of its old replica.
  private func newID(avoiding former: Int?) throws(EnrollmentError) -> Int {
    guard members.count < Self.maximumServers || configuration.settings.etcd.isEnabled,
      let id = directory.nextID(members: members.union([former].compactMap { $0 }))
    else {
      throw EnrollmentError(409, "the cluster has no room for another server; join as a worker")
    }
    return id
  }

  func isMember(_ record: HostRecord) -> Bool {
    directory.serverID(of: record.host).map(members.contains) == true
  }

  private func checkName(_ name: String, holder: HostRecord?) throws(EnrollmentError) {
    guard nodes.contains(name) || holder != nil else { return }
    throw EnrollmentError(
      409,
      "duplicate name: the cluster already has a host or node named \(name); choose another with "
        + "--name. If that is this machine, or one that is gone for good, run "
        + "\(release(name, holder)); its volumes stay")
  }

  private func checkAddress(of host: HostConfiguration, holder: HostRecord?)
    throws(EnrollmentError)
  {
    if let holder {
      throw EnrollmentError(
        409,
        "duplicate address: host \(holder.host.name) already uses \(host.addresses.clusterList) or an "
          + "address given with --san or --node-external-ip; choose another. If that host is gone for good, run "
          + release(holder.host.name, holder))
    }
    // Every API server's certificate has 127.0.0.1, so no kubelet's may.
    let isLocalCluster = configuration.host.addresses.clusterIPs?.primary.isLoopback == true
    for address in host.addresses.cluster.compactMap({ IPAddress($0) })
    where address == .loopback || address.isLoopback != isLocalCluster {
      throw EnrollmentError(
        409, "the other hosts cannot reach this one at \(address); give another with --address")
    }
  }

  /// Whether a host has or publishes the other's cluster address, or a worker's certificate would
  /// be valid for a server.
  private func conflicts(_ wanted: HostAddresses, isServer: Bool, _ other: HostRecord) -> Bool {
    func share(_ left: [String], _ right: [String]) -> Bool { !Set(left).isDisjoint(with: right) }
    return share(wanted.cluster + wanted.external, other.heldAddresses)
      || share(wanted.cluster, other.host.addresses.external)
      || !isServer && share(wanted.cluster, other.host.addresses.alternativeNames)
      || other.host.serverID == nil && share(wanted.alternativeNames, other.heldAddresses)
  }

  /// Whether a join never completed, or the administrator removed the host's server and Node.
  func isAbandoned(_ record: HostRecord) -> Bool {
    if nodes.contains(record.host.name) || isMember(record) { return false }
    return switch record.phase {
    case .reserved: now.timeIntervalSince(record.joined) > HostRecord.reservationSeconds
    // A host without a Node that has not come back since a restore or a recovery.
    case .configured: record.joined.timeIntervalSince1970 * 1000 < Double(cluster?.epoch ?? 0)
    case .started: true
    }
  }

  /// Returns the commands that release a host's name and address.
  private func release(_ name: String, _ record: HostRecord?) -> String {
    var commands: [String] = []
    if let record, let id = record.host.serverID, isMember(record) {
      commands.append("taffrail cluster remove \(id)")
    }
    if nodes.contains(name) { commands.append("kubectl delete node \(name)") }
    if let record, record.phase != .started {
      commands.append("kubectl -n kube-system delete secret \(HostRecord.objectName(host: name))")
    }
    return commands.map { "`\($0)`" }.joined(separator: " and ")
  }
}
