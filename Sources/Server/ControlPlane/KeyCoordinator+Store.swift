import ClusterConfiguration
import EtcdStore
import EventStore
import JSONDocument
import Keyspace
import Logging
import Raft
import SecretEncryption

extension KeyCoordinator {
  /// Starts key management for `store`. Call it before the API server starts.
  static func start(on store: ServerStore, logger: Logger) async throws -> KeyCoordinator {
    let coordinator = try KeyCoordinator(
      store: store.base, dataDirectory: store.dataDirectory, clusterID: store.clusterID,
      member: store.memberID,
      spareKeyFile: SpareFiles.directory(beside: store.dataDirectory).map(Keyring.file),
      logger: logger
    ) {
      switch store {
      case .builtIn(let replica):
        guard let status = await replica.status() else { return nil }
        let membership = status.membership
        return MemberView(
          members: membership.members.filter { !membership.leaving.contains($0) },
          connected: Set(status.peers.filter(\.connected).map(\.id)),
          isLeader: status.role == .leader)
      case .etcd(let etcd, _):
        // The running servers. No build without encryption runs on etcd, so none is probed.
        await etcd.refreshMembers()
        return MemberView(
          members: etcd.members.map(\.id), connected: [], isLeader: etcd.isCoordinator)
      }
    }
    await coordinator.start()
    return coordinator
  }

  /// Responds to a request to `/taffrail/members`: a rotation step, or else a `MemberRequest`.
  nonisolated func respond(to body: [UInt8], on store: ServerStore) async -> (
    status: Int, body: JSONValue
  ) {
    guard let request = RotationRequest(body: body) else {
      return await store.respond(to: body)
    }
    do {
      return (200, try JSONValue(parsing: try await perform(request).json))
    } catch StoreError.unavailable(let reason), StoreError.stopped(let reason) {
      return (503, ["message": .string(reason)])
    } catch StoreError.noSpace(let reason) {
      return (507, ["message": .string(reason)])
    } catch {
      return (422, ["message": .string("\(error)")])
    }
  }

  /// Returns the body of `/taffrail/status`, with the keys that this server lacks.
  nonisolated func status(of store: ServerStore) async -> JSONValue {
    var status = await store.status()
    status["missingSecretKeys"] = .array(missingKeys().map { .string($0) })
    return status
  }
}
