import EventStore
import JSONDocument
import Keyspace
import Logging
import Raft
import SecretEncryption

extension KeyCoordinator {
  /// Starts key management for `replica`. Call it before the API server starts.
  static func start(on replica: Replica, logger: Logger) async throws -> KeyCoordinator {
    let configuration = replica.configuration
    let coordinator = try KeyCoordinator(
      store: replica, dataDirectory: configuration.dataDirectory,
      clusterID: configuration.clusterID, member: configuration.id, logger: logger
    ) {
      guard let status = await replica.status() else { return nil }
      let membership = status.membership
      return MemberView(
        members: membership.members.filter { !membership.leaving.contains($0) },
        connected: Set(status.peers.filter(\.connected).map(\.id)),
        isLeader: status.role == .leader)
    }
    await coordinator.start()
    return coordinator
  }

  /// Responds to a request to `/taffrail/members`: a rotation step, or else a `MemberRequest`.
  nonisolated func respond(to body: [UInt8], on replica: Replica) async -> (
    status: Int, body: JSONValue
  ) {
    guard let request = RotationRequest(body: body) else {
      return await MemberRequest.answer(body, on: replica)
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
  nonisolated func status(of replica: Replica) async -> JSONValue {
    var status = await ServerStatus.json(of: replica)
    status["missingSecretKeys"] = .array(missingKeys().map { .string($0) })
    return status
  }
}
