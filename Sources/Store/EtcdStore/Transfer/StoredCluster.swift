import GRPCCore
import Keyspace

/// A prefix in etcd, as commands see it that run without a server.
public final class StoredCluster: Sendable {
  /// The whole state at one revision.
  public struct State: Sendable {
    public var clusterID: UInt64
    public var revision: Revision
    public var entries: [Entry]

    /// Copies the cache of a running server.
    public init(of store: EtcdStore) {
      let state = store.current()
      self.init(
        clusterID: store.clusterID, revision: state.revision,
        entries: state.entries(prefix: Key("")))
    }

    init(clusterID: UInt64, revision: Revision, entries: [Entry]) {
      self.clusterID = clusterID
      self.revision = revision
      self.entries = entries
    }
  }

  let prefix: EtcdPrefix

  /// Connects with the first request.
  public init(_ configuration: EtcdConfiguration) { prefix = EtcdPrefix(configuration) }

  deinit { prefix.client.close() }

  /// Names the prefix in messages.
  public var name: String { prefix.name }

  /// Returns the ID of the cluster in the prefix; `nil` if it is empty or its restore is unfinished.
  ///
  /// - Throws: If etcd is unreachable or the prefix holds another program's data.
  public func clusterID() async throws -> UInt64? {
    try await prefix.inspect().flatMap { $0.origin == .restoring ? nil : $0.clusterID }
  }

  /// Returns the cluster's ID and the revision of its latest commit.
  public func head() async throws -> (clusterID: UInt64, revision: Revision) {
    let format = try await prefix.open(creating: false)
    let commit = try await prefix.client.range(.init(key: prefix.layout.commit)).kvs.first
    return (format.clusterID, commit?.revision ?? 0)
  }

  /// Throws if a server is registered in the prefix.
  public func requireStopped() async throws {
    let running = try await prefix.members().map { String($0.id) }
    guard running.isEmpty else {
      throw EtcdError.unusable(
        "server \(running.joined(separator: ", ")) uses \(name); stop all servers first. A killed "
          + "server stays registered for \(EtcdMembership.leaseSeconds) seconds")
    }
  }

  /// Returns whether the first endpoint is etcd's leader.
  package func isConnectedToLeader() async -> Bool {
    let status = try? await prefix.client.attempt {
      try await $0.maintenance.status(
        .init(), options: EtcdChannel.options(timeout: EtcdClient.attemptTimeout))
    }
    return status.map { $0.leader == $0.header.memberID } ?? false
  }

  /// Reads the current state.
  public func state() async throws -> State {
    let format = try await prefix.open(creating: false)
    let contents = try await prefix.contents(format)
    return State(
      clusterID: format.clusterID, revision: contents.revision, entries: contents.entries)
  }
}
