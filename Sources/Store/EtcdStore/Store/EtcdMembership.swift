import Foundation
import GRPCCore
import Keyspace
import Synchronization

/// A running server on the same prefix.
public struct EtcdMember: Sendable, Hashable {
  public var id: UInt64
  /// `HOST:PORT`; empty until the server listens.
  public var apiAddress: String
}

/// Registers this server under an etcd lease, and tracks the other registered servers.
actor EtcdMembership {
  /// Time after which a dead server's registration expires.
  static let leaseSeconds: Int64 = 10

  private let prefix: EtcdPrefix
  private let format: EtcdFormat
  private var own: EtcdMember
  private var lease: Int64?
  private var hasLeft: Bool = false
  private nonisolated let cached: Mutex<[EtcdMember]>

  init(_ prefix: EtcdPrefix, format: EtcdFormat, id: UInt64) {
    let own = EtcdMember(id: id, apiAddress: "")
    self.prefix = prefix
    self.format = format
    self.own = own
    cached = Mutex([own])
  }

  /// The members as last read, ordered by ID. Always includes this server.
  nonisolated var members: [EtcdMember] { cached.withLock { $0 } }

  func run() async {
    while (try? await Task.sleep(for: .seconds(1))) != nil { await renew() }
  }

  func advertise(_ apiAddress: String) async {
    own.apiAddress = apiAddress
    await renew()
  }

  /// Renews or recreates the registration. After a failure, the next call tries again.
  func renew() async {
    guard !hasLeft else { return }
    if let id = lease, (try? await keepAlive(id)) == false, lease == id { lease = nil }
    guard let registered = await refresh(), lease == nil || !registered.contains(own) else {
      return
    }
    try? await register()
    await refresh()
  }

  /// Reads the members again, and returns those that are registered.
  @discardableResult
  func refresh() async -> [EtcdMember]? {
    guard let registered = try? await prefix.members() else { return nil }
    let members = (registered.filter { $0.id != own.id } + [own]).sorted { $0.id < $1.id }
    cached.withLock { $0 = members }
    return registered
  }

  func leave() async {
    hasLeft = true
    guard let id = lease else { return }
    var request = Etcdserverpb_LeaseRevokeRequest()
    request.id = id
    _ = try? await prefix.client.attempt { @Sendable [request] in
      try await $0.lease.leaseRevoke(
        request, metadata: EtcdChannel.metadata, options: EtcdChannel.options(timeout: .seconds(1)))
    }
  }

  /// Returns false if the lease has expired.
  private nonisolated func keepAlive(_ id: Int64) async throws -> Bool {
    var request = Etcdserverpb_LeaseKeepAliveRequest()
    request.id = id
    let response = try await prefix.client.retrying { [request] channel, options in
      try await channel.lease.leaseKeepAlive(metadata: EtcdChannel.metadata, options: options) {
        try await $0.write(request)
      } onResponse: { response in
        // Reads to the end, because leaving a stream early resets it.
        var last: Etcdserverpb_LeaseKeepAliveResponse?
        for try await message in response.messages { last = message }
        guard let last else { throw EtcdError.unavailable("etcd did not renew the lease") }
        return last
      }
    }
    return response.ttl > 0
  }

  private func register() async throws {
    if lease == nil {
      var request = Etcdserverpb_LeaseGrantRequest()
      request.ttl = Self.leaseSeconds
      let granted = try await prefix.client.retrying { @Sendable [request] in
        try await $0.lease.leaseGrant(request, metadata: EtcdChannel.metadata, options: $1)
      }
      lease = lease ?? granted.id
    }
    guard let lease, !hasLeft else { return }
    let layout = prefix.layout
    _ = try await prefix.client.transact(
      if: [.init(layout.format, .equal, format.revision)],
      then: [.put(layout.members + String(own.id).utf8, Data(own.apiAddress.utf8), lease: lease)])
  }
}

extension EtcdStore {
  /// The running servers, ordered by ID, as of about a second ago. Always includes this server.
  public var members: [EtcdMember] { membership.members }

  /// Whether this server has the lowest ID, and so does the work that one server suffices for.
  /// Two servers can briefly both have this role.
  public var isCoordinator: Bool { members.first?.id == options.memberID }

  /// Updates `members`, unless etcd is unavailable.
  public func refreshMembers() async { await membership.refresh() }

  /// Publishes the address of this server's API.
  public func advertise(apiAddress: String) async { await membership.advertise(apiAddress) }
}
