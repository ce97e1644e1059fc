import ClusterConfiguration
import ClusterMessages
import JSONDocument
import Keyspace
import Logging
import SecretEncryption

extension KeyCoordinator {
  /// Starts key management for `store`. Call it before the API server starts.
  static func start(on store: any ServerStore, logger: Logger) async throws -> KeyCoordinator {
    let coordinator = try KeyCoordinator(
      store: store.base, dataDirectory: store.dataDirectory, clusterID: store.clusterID,
      member: store.memberID,
      spareKeyFile: SpareFiles.directory(beside: store.dataDirectory).map(Keyring.file),
      logger: logger
    ) {
      guard var view = await store.keyHolders() else { return nil }
      guard !view.connected.isEmpty else { return view }
      // A peer that reports its sync time is no older build, however long its writes take.
      let status = await store.status()
      view.connected = view.connected.filter {
        status.peer(Int64(clamping: $0))?.syncMilliseconds == nil
      }
      return view
    }
    await coordinator.start()
    return coordinator
  }

  /// Responds to a request to `/taffrail/members`: a rotation step, or else a `MemberRequest`.
  nonisolated func respond(to body: [UInt8], on store: any ServerStore) async -> (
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
  nonisolated func status(of store: any ServerStore) async -> ServerStatus {
    var status = await store.status()
    status.missingSecretKeys = missingKeys()
    return status
  }
}
