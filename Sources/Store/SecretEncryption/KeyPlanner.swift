import Foundation
import Keyspace

/// The replicated state of key management at one revision.
struct KeyState: Sendable {
  var revision: Revision = 0
  var record: EncryptionRecord?
  var features: ClusterFeatures = ClusterFeatures()
  var reports: [UInt64: KeyReport] = [:]
  var transfers: [UInt64: KeyTransfer] = [:]
}

extension KeyState {
  /// - Throws: If the record exists and cannot be decoded: treating it as absent would replace it.
  init(reading state: any KeyspaceReader, clusterID: UInt64) throws(EncryptionError) {
    revision = state.revision
    features = ClusterFeatures(reading: state, clusterID: clusterID)
    if let entry = state.get(EncryptionRecord.key) {
      record = EncryptionRecord(value: entry.value)
      guard record != nil else {
        throw EncryptionError("cannot decode \(entry.key); run the build that wrote this data")
      }
    }
    for entry in state.entries(prefix: KeyReport.prefix) {
      guard let member = ClusterFeatures.member(of: entry.key),
        let report = StoredJSON.decode(KeyReport.self, from: entry.value),
        report.cluster == String(clusterID, radix: 16)
      else { continue }
      reports[member] = report
    }
    for entry in state.entries(prefix: KeyTransfer.prefix) {
      guard let member = ClusterFeatures.member(of: entry.key) else { continue }
      transfers[member] = StoredJSON.decode(KeyTransfer.self, from: entry.value)
    }
  }

  func member(_ id: UInt64, holds keyID: KeyID) -> Bool {
    reports[id]?.keys.contains(keyID) == true
  }
}

/// One step of key management.
enum KeyAction: Sendable, Hashable {
  case writeRecord(EncryptionRecord)
  case reportFeatures
  /// Deletes destroyed keys from the key file.
  case discard(Set<KeyID>)
  case receive(KeyTransfer)
  case reportKeys(KeyReport)
  case send(Set<KeyID>, to: UInt64, publicKey: Data)
  /// Creates the first key and makes it pending.
  case generate
  case activate
  /// Deletes the reports of a server that is no longer a member.
  case forget(UInt64)
}

/// Decides one server's next step. Pure: `KeyCoordinator` gathers the inputs and executes it.
struct KeyPlanner: Sendable {
  /// The features of this build.
  static let features: Set<String> = [SecretCipher.feature]

  var state: KeyState
  var cluster: String
  var member: UInt64
  /// Voters and learners.
  var members: [UInt64]
  var isLeader: Bool
  var heldKeys: Set<KeyID>
  var publicKey: Data
  /// Keys of live Secrets. Needed only while the record is another cluster's.
  var keysInUse: Set<KeyID> = []
  /// Whether a member is connected and has not reported in the time that this build takes.
  var hasOlderMember: Bool = false

  var silentMembers: [UInt64] {
    state.features.members(lacking: SecretCipher.feature, among: members)
  }

  var missingKeys: Set<KeyID> { state.record?.liveKeys.subtracting(heldKeys) ?? [] }

  func next() -> KeyAction? {
    guard members.contains(member) else { return nil }
    guard let record = state.record else {
      // This build writes the record first, so any earlier revision is an older build's.
      return .writeRecord(EncryptionRecord(cluster: cluster, allowsPlaintext: state.revision > 0))
    }
    guard record.cluster == cluster else { return .writeRecord(adopted(record)) }
    return ownStep(record) ?? transfer(record) ?? lifecycleStep(record)
  }

  /// Takes over the record of a restored cluster. History starts at the restore, so a key that
  /// the restore did not find and that no live Secret uses is not needed.
  private func adopted(_ record: EncryptionRecord) -> EncryptionRecord {
    let kept = heldKeys.union(keysInUse)
    var record = record
    record.cluster = cluster
    record.active = record.active.flatMap { kept.contains($0) ? $0 : nil }
    record.retired = record.retired.filter(kept.contains)
    record.setPending(nil)
    return record
  }

  private func ownStep(_ record: EncryptionRecord) -> KeyAction? {
    let destroyed = heldKeys.intersection(record.destroyed)
    if !destroyed.isEmpty { return .discard(destroyed) }
    if state.features.reports[member] != Self.features { return .reportFeatures }
    if let transfer = state.transfers[member] { return .receive(transfer) }
    let report = KeyReport(
      cluster: cluster, keys: heldKeys.sorted(), request: missingKeys.isEmpty ? nil : publicKey)
    return state.reports[member] == report ? nil : .reportKeys(report)
  }

  private func transfer(_ record: EncryptionRecord) -> KeyAction? {
    for other in members where other != member && state.transfers[other] == nil {
      guard let report = state.reports[other], let request = report.request else { continue }
      let wanted = record.liveKeys.intersection(heldKeys).subtracting(report.keys)
      if !wanted.isEmpty { return .send(wanted, to: other, publicKey: request) }
    }
    return nil
  }

  private func lifecycleStep(_ record: EncryptionRecord) -> KeyAction? {
    var changed = record
    if record.active == nil, !record.allowsPlaintext, hasOlderMember, !silentMembers.isEmpty,
      !state.features.required.contains(SecretCipher.feature)
    {
      changed.allowsPlaintext = true
      return .writeRecord(changed)
    }
    if let pending = record.pending {
      let holders = members.filter { state.member($0, holds: pending) }
      if holders.count == members.count, silentMembers.isEmpty { return .activate }
      if holders.isEmpty, isLeader {
        // Its only holder was wiped or removed. No value uses the key.
        changed.setPending(nil)
        return .writeRecord(changed)
      }
    } else if record.active == nil, silentMembers.isEmpty, isLeader {
      return .generate
    }
    guard isLeader else { return nil }
    let known = Set(state.features.reports.keys).union(state.reports.keys)
    return known.subtracting(members).min().map(KeyAction.forget)
  }
}
