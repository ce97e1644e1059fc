import Foundation
import Keyspace
import Logging

/// A server's view of the Raft group.
public struct MemberView: Sendable {
  /// Voters and learners.
  public var members: [UInt64]
  /// Peers to which this server has a connection.
  public var connected: Set<UInt64>
  public var isLeader: Bool

  public init(members: [UInt64], connected: Set<UInt64>, isLeader: Bool) {
    self.members = members
    self.connected = connected
    self.isLeader = isLeader
  }
}

/// Runs one server's part of key management: reports its features and keys, exchanges keys with
/// the other members, activates a key once all hold it, and deletes destroyed keys.
public actor KeyCoordinator {
  /// Time for which a connected member must stay silent to count as an older build. Shorter than
  /// the time for which the API server retries a write.
  private static let silenceLimit: Duration = .seconds(8)
  /// Time for which a starting server waits for the keys that it lacks.
  private static let transferWait: Duration = .seconds(10)

  /// The store for the API server: `base` with Secrets encrypted.
  public nonisolated let store: EncryptingStore

  let base: any EventStore
  let keys: LocalKeys
  let logger: Logger
  private let clusterID: UInt64
  private let member: UInt64
  private let memberView: @Sendable () async -> MemberView?
  private var transferKey: KeyTransfer.PrivateKey = KeyTransfer.PrivateKey()
  private var silentSince: [UInt64: ContinuousClock.Instant] = [:]
  private var loggedError: String?
  /// The error of the latest attempt to create, distribute or destroy keys.
  public private(set) var failure: String?
  private var task: Task<Void, Never>?

  /// - Parameter memberView: Returns `nil` once the replica has stopped.
  /// - Throws: If the key file is unreadable, or the data requires a feature this build lacks.
  public init(
    store base: any EventStore, dataDirectory: String, clusterID: UInt64, member: UInt64,
    spareKeyFile: String? = nil, logger: Logger,
    memberView: @escaping @Sendable () async -> MemberView?
  ) throws(EncryptionError) {
    let required = ClusterFeatures(reading: base.current(), clusterID: clusterID).required
    if let feature = required.subtracting(KeyPlanner.features).min() {
      throw EncryptionError("\(dataDirectory) requires the feature \(feature); run a newer build")
    }
    let keys = try LocalKeys(dataDirectory: dataDirectory, spareFile: spareKeyFile)
    self.keys = keys
    self.base = base
    self.clusterID = clusterID
    self.member = member
    self.logger = logger
    self.memberView = memberView
    store = EncryptingStore(base: base, keys: keys, clusterID: clusterID)
  }

  /// Starts the background work. Call it before anything else writes to the store.
  ///
  /// Waits a bounded time for the first record of a new cluster, and for missing keys.
  public func start() async {
    for _ in 0..<3 where base.current().revision == 0 { _ = try? await step() }
    let isAlone = await memberView()?.members == [member]
    if isAlone { _ = await reconcile() }
    task = Task { await run() }
    let begun = ContinuousClock.now
    var deadline = begun + Self.transferWait
    if !isAlone, !missingKeys().isEmpty, (try? await base.barrier()) != nil {
      // A transfer is several reads and writes in a row, each about as slow as this read.
      deadline += min(.seconds(90), (.now - begun) * 12)
    }
    while !isAlone, !missingKeys().isEmpty, ContinuousClock.now < deadline, !Task.isCancelled {
      try? await Task.sleep(for: .milliseconds(20))
    }
    logMissingKeys()
  }

  /// Stops the background work. A step in flight ends when the replica stops.
  public func stop() { task?.cancel() }

  /// Returns the active and retired keys that this server lacks.
  public nonisolated func missingKeys() -> [KeyID] {
    guard let record = store.record()?.value, record.cluster == store.cluster else { return [] }
    return record.liveKeys.subtracting(keys.keyring.ids).filter { $0 != record.pending }.sorted()
  }

  private func run() async {
    let changes = ChangeSignal(store: base, prefix: ClusterFeatures.prefix)
    defer { changes.cancel() }
    while !Task.isCancelled {
      changes.subscribe()
      let isSettled = await reconcile()
      // Membership and the key file change without an event, hence the timeout.
      guard await !changes.wait(timeout: isSettled ? .seconds(5) : .milliseconds(500)) else {
        continue
      }
      do { try await keys.update() } catch { log(error: "\(error)") }
      logMissingKeys()
    }
  }

  /// Takes steps until none is left. Returns whether a key is active and nothing is outstanding.
  private func reconcile() async -> Bool {
    do {
      while !Task.isCancelled, try await step() {}
      failure = nil
    } catch StoreError.unavailable, StoreError.stopped {
      return false
    } catch {
      failure = "\(error)"
      log(error: "Secret key management failed and is retried: \(error)")
      return false
    }
    let record = store.record()?.value
    return record?.active != nil && record?.pending == nil
  }

  /// Takes the next step. Returns false if there is none.
  private func step() async throws -> Bool {
    guard try await plan().planner.next() != nil else { return false }
    _ = try await base.barrier()
    let (planner, snapshot) = try await plan()
    guard let action = planner.next() else { return false }
    try await execute(action, planner, snapshot)
    return true
  }

  /// Gathers the planner's inputs from this replica's current state.
  func plan() async throws -> (planner: KeyPlanner, snapshot: any KeyspaceReader) {
    guard let view = await memberView() else { throw StoreError.stopped("the replica stopped") }
    let snapshot = base.current()
    var planner = KeyPlanner(
      state: try KeyState(reading: snapshot, clusterID: clusterID), cluster: store.cluster,
      member: member, members: view.members, isLeader: view.isLeader, heldKeys: keys.keyring.ids,
      publicKey: transferKey.publicKey.rawRepresentation)
    if let record = planner.state.record, record.cluster != store.cluster {
      planner.keysInUse = Set(
        snapshot.entries(prefix: SecretCipher.prefix).compactMap {
          SecretCipher.keyID(of: $0.value)
        })
    }
    let silent = planner.silentMembers.filter { $0 != member }
    let now = ContinuousClock.now
    silentSince = Dictionary(
      uniqueKeysWithValues: view.connected.intersection(silent).map { ($0, silentSince[$0] ?? now) }
    )
    planner.hasOlderMember = silentSince.values.contains { now - $0 >= Self.silenceLimit }
    store.expectActivation(silent.isEmpty)
    return (planner, snapshot)
  }

  private func execute(_ action: KeyAction, _ planner: KeyPlanner, _ snapshot: any KeyspaceReader)
    async throws
  {
    switch action {
    case .writeRecord(let record):
      try await commit([StoredJSON.put(record, at: EncryptionRecord.key)], unless: snapshot)
    case .reportFeatures:
      let report = ClusterFeatures.report(KeyPlanner.features, member: member, clusterID: clusterID)
      try await commit([report], unless: snapshot)
    case .discard(let destroyed):
      try await keys.update(removing: destroyed)
      store.dropCachedPlaintext()
    case .receive(let transfer):
      try await keys.update(adding: transfer.open(with: transferKey))
      transferKey = KeyTransfer.PrivateKey()
      // Withdraws the request in the same transaction, so that it is not answered again.
      try await commit([.delete(key: KeyTransfer.key(member)), keyReport()], unless: snapshot)
    case .reportKeys(let report):
      try await commit([StoredJSON.put(report, at: KeyReport.key(member))], unless: snapshot)
    case .send(let wanted, let recipient, let publicKey):
      let transfer = try KeyTransfer(sealing: keys.keyring.filter(wanted.contains), for: publicKey)
      try await commit(
        [StoredJSON.put(transfer, at: KeyTransfer.key(recipient))], unless: snapshot,
        changed: [KeyReport.key(recipient)])
    case .generate:
      _ = try await proposeKey(planner, snapshot)
    case .activate:
      guard var record = planner.state.record else { return }
      record.activatePending()
      let mutations = [
        planner.state.features.requiring(SecretCipher.feature),
        StoredJSON.put(record, at: EncryptionRecord.key),
      ]
      if try await commit(mutations, unless: snapshot, changed: planner.members.map(KeyReport.key))
      {
        logger.info("activated Secret encryption key", metadata: ["key": "\(record.active ?? "")"])
      }
    case .forget(let former):
      let keys = [
        ClusterFeatures.reportKey(former), KeyReport.key(former), KeyTransfer.key(former),
      ]
      try await commit(keys.map { .delete(key: $0) }, unless: snapshot)
    }
  }

  /// Generates a key, stores it durably and makes it pending. Returns false after a conflict.
  func proposeKey(_ planner: KeyPlanner, _ snapshot: any KeyspaceReader) async throws -> Bool {
    guard var record = planner.state.record else { return false }
    var generated = Keyring()
    let keyID = generated.generate()
    try await keys.update(adding: generated)
    record.setPending(keyID)
    let mutations = [StoredJSON.put(record, at: EncryptionRecord.key), keyReport()]
    // After an error the outcome is unknown, so the key stays.
    if try await commit(mutations, unless: snapshot) { return true }
    try await keys.update(removing: [keyID])
    return false
  }

  private func keyReport() -> Mutation {
    StoredJSON.put(
      KeyReport(cluster: store.cluster, keys: keys.keyring.ids.sorted()), at: KeyReport.key(member))
  }

  /// Commits unless the record, a written key or one of `changed` differs from `snapshot`.
  @discardableResult
  func commit(
    _ mutations: [Mutation], unless snapshot: any KeyspaceReader, changed: [Key] = []
  ) async throws(StoreError) -> Bool {
    let compared = Set(mutations.map(\.key) + changed + [EncryptionRecord.key]).sorted()
    let result = try await base.commit(
      Transaction(
        compares: compared.map { Compare(key: $0, revision: snapshot.get($0)?.modRevision ?? 0) },
        mutations: mutations,
        provenance: Provenance(user: "system:apiserver", agent: "key-rotation", verb: "update"),
        timeMilliseconds: UInt64(Date().timeIntervalSince1970 * 1_000)))
    if case .committed = result { return true }
    return false
  }

  private func logMissingKeys() {
    let missing = missingKeys()
    guard !missing.isEmpty else { return }
    log(
      error: "\(keys.file) lacks the Secret encryption keys \(missing.joined(separator: ", ")), "
        + "so requests for Secrets fail with 503; start a server that has them, copy that file "
        + "from another server's data directory, or restore a backup")
  }

  /// Logs an error once, however often it recurs in a row.
  private func log(error message: String) {
    if message != loggedError { logger.error("\(message)") }
    loggedError = message
  }
}
