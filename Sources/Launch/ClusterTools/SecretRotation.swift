import JSONDocument
import KubernetesClient
import SecretEncryption

/// The client side of `taffrail secrets`: drives a rotation through the servers' API.
///
/// All progress is in the store, so an interrupted rotation loses nothing and can be run again.
public struct SecretRotation: Sendable {
  private let clients: [HTTPSClient]
  private let wait: Duration

  /// - Parameters:
  ///   - servers: The servers to try, in order.
  ///   - waitSeconds: Time limit for each step that depends on other servers.
  public init(servers: [KubeConfiguration], waitSeconds: Int) throws {
    clients = try servers.map {
      try HTTPSClient(
        configuration: $0,
        options: .init(
          userAgent: "taffrail-secrets", requestTimeoutSeconds: 20, retryBudgetMilliseconds: 0))
    }
    wait = .seconds(waitSeconds)
  }

  public func shutDown() {
    for client in clients { client.shutDown() }
  }

  public func status() async throws -> EncryptionStatus { try await send(.status) }

  /// Activates a new key and re-encrypts every live Secret with it.
  ///
  /// - Parameter progress: Called with one line for each completed step.
  public func rotate(destroyOld: Bool, deleteUnreadable: Bool, progress: (String) -> Void)
    async throws
  {
    var status = try await activateNewKey()
    progress("key \(status.activeKey ?? "") is active on all servers")
    let hadPlaintext = status.plaintextSecrets > 0
    if deleteUnreadable {
      let before = status.outdatedSecrets
      var previous: Int
      repeat {
        previous = status.outdatedSecrets
        status = try await send(.deleteUnreadable)
      } while status.outdatedSecrets < previous
      progress("deleted \(before - status.outdatedSecrets) Secrets whose key is lost")
    }
    // A concurrent rotation can retire the key again, so destroying is part of the loop.
    repeat {
      while status.outdatedSecrets + status.plaintextSecrets > 0 {
        status = try await send(.reencrypt)
      }
      if destroyOld { status = try await send(.destroyRetired) }
    } while destroyOld && !status.retiredKeys.isEmpty
    progress("all \(status.currentSecrets) Secrets are encrypted with it")
    if destroyOld {
      try await awaitDeletion(status)
      progress(
        "destroyed the old keys on all servers; backups and server-N.before-restore-K "
          + "directories keep their copies")
    }
    if hadPlaintext {
      progress(
        "note: the log still has plaintext that an older build wrote; to purge it, see "
          + "Docs/operate/secrets.md")
    }
  }

  private func activateNewKey() async throws -> EncryptionStatus {
    let former = try await send(.status).activeKey
    let status = try await poll(from: try await send(.begin)) { $0.pendingKey == nil }
    if let pending = status.pendingKey {
      let late = Self.list(status.members.filter { $0.missingKeys.contains(pending) })
      throw EncryptionError(
        "server \(late) has not received the new key, so it is not in use and no Secret was "
          + "changed; start that server or remove it with `taffrail cluster remove`, then rotate "
          + "again")
    }
    guard status.activeKey != former else {
      throw EncryptionError("the new key was lost with its server before use; rotate again")
    }
    return status
  }

  private func awaitDeletion(_ first: EncryptionStatus) async throws {
    let status = try await poll(from: first) { $0.members.allSatisfy(\.undeletedKeys.isEmpty) }
    let late = status.members.filter { !$0.undeletedKeys.isEmpty }
    guard late.isEmpty else {
      throw EncryptionError(
        "server \(Self.list(late)) still has an old key; start it and it deletes the key, which "
          + "`taffrail secrets status` confirms")
    }
  }

  /// Returns the first status that satisfies `isDone`, or the last one within the time limit.
  private func poll(from first: EncryptionStatus, until isDone: (EncryptionStatus) -> Bool)
    async throws -> EncryptionStatus
  {
    let deadline = ContinuousClock.now + wait
    var status = first
    while !isDone(status), ContinuousClock.now < deadline {
      try await Task.sleep(for: .milliseconds(100))
      status = try await send(.status)
    }
    return status
  }

  /// Tries the servers in turn, and retries within the time limit while one is unavailable.
  private func send(_ request: RotationRequest) async throws -> EncryptionStatus {
    let deadline = ContinuousClock.now + wait
    while true {
      var reason = "no server responds; start the cluster and try again"
      var mayRecover = false
      for client in clients {
        guard
          let response = try? await client.raw(
            method: "POST", path: "/taffrail/members", body: request.body)
        else { continue }
        if response.status == 200, let status = EncryptionStatus(json: response.body) {
          return status
        }
        let message = (try? JSONValue(parsing: response.body))?["message"]?.stringValue
        switch response.status {
        case 400, 404:
          if let error = await ClusterAccessError(unlessTaffrail: client) { throw error }
          if !mayRecover { reason = "the servers' build lacks Secret encryption; upgrade them" }
        case 401, 403:
          throw EncryptionError("\(message ?? "access denied"); use an administrator's kubeconfig")
        case 429, 503:
          reason = message ?? "the server is unavailable; try again"
          mayRecover = true
        default: throw EncryptionError(message ?? "the server responded with \(response.status)")
        }
      }
      guard mayRecover, ContinuousClock.now < deadline else { throw EncryptionError(reason) }
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  private static func list(_ members: [EncryptionStatus.Member]) -> String {
    members.map { String($0.id) }.joined(separator: ", ")
  }
}
