import Keyspace
import Synchronization

/// An `EventStore` that encrypts Secrets before they enter the log and decrypts them on reads.
///
/// Replicas store, hash and compare only ciphertext. Other keys pass through unchanged. A value
/// that cannot be decrypted is read as an `UnreadableValue`; a watch ends with an error instead.
public final class EncryptingStore: EventStore {
  typealias StoredRecord = (value: EncryptionRecord, revision: Revision)

  /// Time for which writes wait for the first key once every member supports encryption.
  private static let activationWait: Duration = .seconds(5)
  private static let maximumAttempts: Int = 8

  /// Cluster ID in hexadecimal.
  let cluster: String
  private let base: any EventStore
  private let keys: LocalKeys
  private let cachedRecord: Mutex<StoredRecord?> = Mutex(nil)
  private let activationDeadline: Mutex<ContinuousClock.Instant?>
  private let events: DecryptedEvents = DecryptedEvents()

  init(base: any EventStore, keys: LocalKeys, clusterID: UInt64) {
    self.base = base
    self.keys = keys
    cluster = String(clusterID, radix: 16)
    activationDeadline = Mutex(ContinuousClock.now + Self.activationWait)
  }

  public func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    guard transaction.mutations.contains(where: Self.writesSecret) else {
      return try await base.commit(transaction)
    }
    var attempt = transaction
    for _ in 0..<Self.maximumAttempts {
      let record = try writableRecord()
      attempt.mutations = try encrypt(transaction.mutations, keyID: record.value.active)
      attempt.compares =
        transaction.compares + [Compare(key: EncryptionRecord.key, revision: record.revision)]
      let result = try await base.commit(attempt)
      guard case .conflict(let key, _) = result, key == EncryptionRecord.key else { return result }
      // The store remembers the conflict under this request ID. The next ID is a function of this
      // one, so a caller that retries an ambiguous commit reaches the same result.
      if attempt.requestID != 0 { attempt.requestID = attempt.requestID &* 0x9E37_79B9_7F4A_7C15 }
    }
    throw .unavailable("the Secret encryption keys are changing; try again")
  }

  public func current() -> any KeyspaceReader { decrypting(base.current()) }

  public func barrier() async throws(StoreError) -> Revision { try await base.barrier() }

  public func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    decrypting(try await base.history(at: revision))
  }

  public func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  {
    guard prefix.hasPrefix(SecretCipher.prefix) || SecretCipher.prefix.hasPrefix(prefix) else {
      return try base.watch(prefix: prefix, after: revision, sink: sink)
    }
    return try base.watch(
      prefix: prefix, after: revision, sink: DecryptingSink(store: self, sink: sink))
  }

  public var oldestWatchRevision: Revision { base.oldestWatchRevision }

  /// Returns the record as this replica has applied it.
  func record() -> StoredRecord? {
    guard let entry = base.current().get(EncryptionRecord.key) else { return nil }
    return cachedRecord.withLock { cached in
      if cached?.revision != entry.modRevision {
        cached = EncryptionRecord(value: entry.value).map { ($0, entry.modRevision) }
      }
      return cached
    }
  }

  /// Sets whether every member supports encryption, so that the first key is about to be active.
  func expectActivation(_ isExpected: Bool) {
    let deadline = ContinuousClock.now + Self.activationWait
    activationDeadline.withLock { $0 = isExpected ? ($0 ?? deadline) : nil }
  }

  func dropCachedPlaintext() { events.removeAll() }

  /// Returns the value of a stored entry: decrypted if it is a Secret, or an `UnreadableValue`.
  public func readableValue(of entry: Entry) -> [UInt8] {
    guard entry.key.hasPrefix(SecretCipher.prefix) else { return entry.value }
    do { return try decrypt(entry).value } catch { return error.value }
  }

  func decrypt(_ entry: Entry) throws(UnreadableValue) -> Entry {
    var entry = entry
    entry.value = try decrypt(entry.value, key: entry.key, revision: entry.modRevision)
    return entry
  }

  func decrypt(_ event: Event) throws(UnreadableValue) -> Event {
    guard event.key.hasPrefix(SecretCipher.prefix) else { return event }
    if let cached = events[event] { return cached }
    let decrypted = Event(
      revision: event.revision, kind: event.kind, key: event.key,
      value: try decrypt(event.value, key: event.key, revision: event.revision),
      previous: try event.previous.map { (entry) throws(UnreadableValue) in try decrypt(entry) },
      provenance: event.provenance, timeMilliseconds: event.timeMilliseconds,
      requestID: event.requestID)
    events.insert(decrypted, for: event)
    return decrypted
  }

  private func decrypt(_ value: [UInt8], key: Key, revision: Revision)
    throws(UnreadableValue) -> [UInt8]
  {
    do {
      return try SecretCipher.decrypt(value, key: key, revision: revision, keyring: keys.keyring)
    } catch {
      guard let keyID = SecretCipher.keyID(of: value),
        record()?.value.destroyed.contains(keyID) == true
      else { throw error }
      throw SecretCipher.destroyed(keyID)
    }
  }

  /// The specialization for in-memory snapshots fits an existential without allocating.
  private func decrypting(_ reader: any KeyspaceReader) -> any KeyspaceReader {
    if type(of: reader) == KeyspaceSnapshot.self, let snapshot = reader as? KeyspaceSnapshot {
      return DecryptingReader(base: snapshot, store: self)
    }
    func wrap(_ base: some KeyspaceReader) -> any KeyspaceReader {
      DecryptingReader(base: base, store: self)
    }
    return wrap(reader)
  }

  private static func writesSecret(_ mutation: Mutation) -> Bool {
    guard case .put(let key, _, _) = mutation else { return false }
    return key.hasPrefix(SecretCipher.prefix)
  }

  /// - Throws: `unavailable`, which callers retry, while the first key is being distributed.
  private func writableRecord() throws(StoreError) -> StoredRecord {
    if let record = record(), record.value.cluster == cluster {
      if record.value.active != nil { return record }
      let deadline = activationDeadline.withLock { $0 }
      let isActivating = deadline.map { ContinuousClock.now < $0 } ?? false
      if record.value.allowsPlaintext, !isActivating { return record }
    }
    throw .unavailable(
      "the first Secret encryption key has not reached every server; start all servers and see "
        + "`taffrail secrets status`")
  }

  private func encrypt(_ mutations: [Mutation], keyID: KeyID?) throws(StoreError) -> [Mutation] {
    guard let keyID else { return mutations }
    return try mutations.map { (mutation) throws(StoreError) in
      guard Self.writesSecret(mutation), case .put(let key, let value, let offset) = mutation
      else { return mutation }
      do throws(UnreadableValue) {
        let encrypted = try SecretCipher.encrypt(
          value, revisionOffset: offset, key: key, keyID: keyID, keyring: keys.keyring)
        return .put(key: key, value: encrypted, revisionOffset: nil)
      } catch {
        throw .unavailable(error.message)
      }
    }
  }
}
