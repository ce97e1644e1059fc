import Keyspace

// The server's side of `taffrail secrets`.
extension KeyCoordinator {
  /// Secrets per request, and transactions in flight.
  private static let batchSize: Int = 256
  private static let concurrency: Int = 16

  /// Carries out one step of a rotation.
  ///
  /// - Throws: `StoreError.unavailable` if a retry may succeed, else `EncryptionError`.
  public func perform(_ request: RotationRequest) async throws -> EncryptionStatus {
    _ = try await base.barrier()
    let (planner, snapshot) = try await plan()
    switch request {
    case .status: return Self.status(planner, snapshot)
    case .begin: try await begin(planner, snapshot)
    case .reencrypt: try await reencrypt(planner, snapshot)
    case .deleteUnreadable: try await deleteUnreadable(planner, snapshot)
    case .destroyRetired: try await destroyRetired(planner, snapshot)
    }
    let after = try await plan()
    return Self.status(after.planner, after.snapshot)
  }

  private static let conflict: StoreError = .unavailable("the keys changed meanwhile; try again")

  private func begin(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader) async throws {
    guard planner.silentMembers.isEmpty else {
      // A server that has just started reports within moments, so the client retries.
      throw StoreError.unavailable(
        "server \(planner.silentMembers.map(String.init).joined(separator: ", ")) has not "
          + "reported support for Secret encryption; upgrade and start it, or remove it with "
          + "`taffrail cluster remove`")
    }
    guard planner.members.contains(planner.member),
      planner.state.record?.cluster == planner.cluster, try await proposeKey(planner, snapshot)
    else { throw Self.conflict }
  }

  private func reencrypt(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader) async throws {
    guard let active = planner.state.record?.active else { throw Self.conflict }
    let keyring = keys.keyring
    let mutations = try Self.batch(of: snapshot) { $0 != active }.map { entry -> Mutation in
      do throws(UnreadableValue) {
        let value = try SecretCipher.reencrypt(entry, keyID: active, keyring: keyring)
        return .put(key: entry.key, value: value, revisionOffset: nil)
      } catch {
        let message = "\(entry.key) cannot be re-encrypted: \(error.message)"
        guard error.cause == .unavailable else { throw EncryptionError(message) }
        guard Self.isLost(SecretCipher.keyID(of: entry.value), planner) else {
          throw StoreError.unavailable(message)
        }
        throw EncryptionError(
          "\(message). No server has reported the key; if it is lost, restore a backup or rotate "
            + "with --delete-unreadable")
      }
    }
    try await commitEach(mutations, unless: snapshot)
  }

  private func deleteUnreadable(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader) async throws
  {
    let lost = Self.batch(of: snapshot) { Self.isLost($0, planner) }
    for entry in lost { logger.warning("deleting \(entry.key): its encryption key is lost") }
    try await commitEach(lost.map { .delete(key: $0.key) }, unless: snapshot)
  }

  private func destroyRetired(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader) async throws {
    guard var record = planner.state.record, let active = record.active else { throw Self.conflict }
    // Writes compare the record, so no Secret under a retired key can appear after this snapshot.
    guard !record.retired.isEmpty, Self.batch(of: snapshot, where: { $0 != active }).isEmpty
    else { return }
    record.destroyed += record.retired
    record.retired = []
    guard try await commit([StoredJSON.put(record, at: EncryptionRecord.key)], unless: snapshot)
    else { throw Self.conflict }
  }

  /// Commits one transaction per mutation. A conflict means that a client's write came first.
  private func commitEach(_ mutations: [Mutation], unless snapshot: any KeyspaceReader) async throws
  {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (index, mutation) in mutations.enumerated() {
        if index >= Self.concurrency { try await group.next() }
        group.addTask { try await self.commit([mutation], unless: snapshot) }
      }
      try await group.waitForAll()
    }
  }

  /// Returns the first live Secrets whose key ID, `nil` for plaintext, is selected.
  private static func batch(of snapshot: any KeyspaceReader, where isSelected: (KeyID?) -> Bool)
    -> [Entry]
  {
    var entries: [Entry] = []
    var bytes = 0
    snapshot.forEach(from: SecretCipher.prefix, to: SecretCipher.prefix.prefixEnd) { entry in
      guard isSelected(SecretCipher.keyID(of: entry.value)) else { return true }
      entries.append(entry)
      bytes += entry.value.count
      return entries.count < batchSize && bytes < 8 << 20
    }
    return entries
  }

  /// Returns whether every member has reported its keys and none holds `keyID`.
  private static func isLost(_ keyID: KeyID?, _ planner: KeyPlanner) -> Bool {
    guard let keyID, !planner.heldKeys.contains(keyID) else { return false }
    return planner.members.allSatisfy { planner.state.reports[$0]?.keys.contains(keyID) == false }
  }

  private static func status(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader)
    -> EncryptionStatus
  {
    let record = planner.state.record
    let members = planner.members.map { id in
      let held = Set(planner.state.reports[id]?.keys ?? [])
      return EncryptionStatus.Member(
        id: id, supportsEncryption: !planner.silentMembers.contains(id),
        missingKeys: record?.liveKeys.subtracting(held).sorted() ?? [],
        undeletedKeys: held.intersection(record?.destroyed ?? []).sorted())
    }
    var status = EncryptionStatus(
      activeKey: record?.active, pendingKey: record?.pending, retiredKeys: record?.retired ?? [],
      members: members)
    snapshot.forEach(from: SecretCipher.prefix, to: SecretCipher.prefix.prefixEnd) { entry in
      switch SecretCipher.keyID(of: entry.value) {
      case nil: status.plaintextSecrets += 1
      case record?.active: status.currentSecrets += 1
      default: status.outdatedSecrets += 1
      }
      return true
    }
    return status
  }
}
