import Foundation
import Keyspace
import Testing

@testable import SecretEncryption

@Suite struct KeyPlannerTests {
  /// Leader 1 of three members. `held` lists the members that have reported, with their keys.
  private func planner(_ record: EncryptionRecord?, held: [UInt64: [KeyID]]) -> KeyPlanner {
    var state = KeyState(revision: 9, record: record)
    for (member, keys) in held {
      state.features.reports[member] = KeyPlanner.features
      state.reports[member] = KeyReport(cluster: "c", keys: keys)
    }
    return KeyPlanner(
      state: state, cluster: "c", member: 1, members: [1, 2, 3], isLeader: true,
      heldKeys: Set(held[1] ?? []), publicKey: Data([1]))
  }

  @Test func plaintextIsAllowedOnlyWhereAnOlderBuildWrote() {
    var planner = planner(nil, held: [:])
    #expect(planner.next() == .writeRecord(.init(cluster: "c", allowsPlaintext: true)))
    planner.state.revision = 0
    #expect(planner.next() == .writeRecord(.init(cluster: "c", allowsPlaintext: false)))
  }

  @Test func theFirstKeyWaitsForEveryMembersReport() {
    let record = EncryptionRecord(cluster: "c")
    var mixed = planner(record, held: [1: [], 2: []])
    #expect(mixed.next() == nil)
    mixed.hasOlderMember = true
    #expect(mixed.next() == .writeRecord(.init(cluster: "c", allowsPlaintext: true)))
    #expect(planner(record, held: [1: [], 2: [], 3: []]).next() == .generate)
  }

  @Test func aKeyIsActivatedOnlyWhenEveryMemberHoldsIt() {
    let record = EncryptionRecord(cluster: "c", active: "a", pending: "b")
    #expect(planner(record, held: [1: ["a", "b"], 2: ["a", "b"], 3: ["a"]]).next() == nil)
    #expect(
      planner(record, held: [1: ["a", "b"], 2: ["a", "b"], 3: ["a", "b"]]).next() == .activate)
  }

  @Test func aMissingKeyIsRequestedAndNeverReplaced() {
    var planner = planner(.init(cluster: "c", active: "a"), held: [1: [], 2: [], 3: []])
    let request = KeyReport(cluster: "c", keys: [], request: Data([1]))
    #expect(planner.next() == .reportKeys(request))
    planner.state.reports[1] = request
    #expect(planner.next() == nil)
  }

  @Test func keysGoOnlyToMembers() {
    var planner = planner(.init(cluster: "c", active: "a"), held: [1: ["a"], 2: [], 4: []])
    planner.state.reports[4]?.request = Data([4])
    #expect(planner.next() == .forget(4))
    planner.state.reports[2]?.request = Data([2])
    #expect(planner.next() == .send(["a"], to: 2, publicKey: Data([2])))
  }

  @Test func aPendingKeyWithoutHolderIsAbandoned() {
    var planner = planner(.init(cluster: "c", pending: "b"), held: [1: [], 2: [], 3: []])
    planner.state.reports[1]?.request = Data([1])
    #expect(planner.next() == .writeRecord(.init(cluster: "c", destroyed: ["b"])))
  }

  @Test func destroyedKeysAreDiscarded() {
    let record = EncryptionRecord(cluster: "c", active: "b", destroyed: ["a"])
    #expect(planner(record, held: [1: ["a", "b"]]).next() == .discard(["a"]))
  }

  @Test func aRestoredClusterForgetsOnlyAbsentKeysThatNoSecretUses() {
    var planner = planner(.init(cluster: "old", active: "c", retired: ["a", "b"]), held: [1: []])
    planner.keysInUse = ["b"]
    #expect(planner.next() == .writeRecord(.init(cluster: "c", retired: ["b"])))
  }
}
