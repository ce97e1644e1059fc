import JSONDocument
import Testing

@testable import KubernetesClient

@Suite struct LeaderElectionTests {
  static let second: Int64 = 1_000_000_000
  let other = LeaseRecord(
    holder: "other", leaseDurationSeconds: 3, renewTime: "t1", transitions: 4,
    resourceVersion: "10")

  @Test func anAbsentOrReleasedLeaseIsTakenAtOnce() {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    #expect(election.read(nil, now: 0) == .create)
    var released = other
    released.holder = ""
    #expect(election.read(released, now: 1) == .acquire(released))
  }

  @Test func aHeldLeaseIsTakenWhenItStoodStillForItsDuration() {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    #expect(election.read(other, now: 0) == .wait)
    #expect(election.read(other, now: 3 * Self.second - 1) == .wait)
    var renewed = other
    renewed.renewTime = "t2"
    renewed.resourceVersion = "11"
    #expect(election.read(renewed, now: 3 * Self.second) == .wait)
    #expect(election.read(renewed, now: 6 * Self.second - 1) == .wait)
    #expect(election.read(renewed, now: 6 * Self.second) == .acquire(renewed))
  }

  @Test func theHoldersOwnDurationCounts() {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    var long = other
    long.leaseDurationSeconds = 10
    #expect(election.read(long, now: 0) == .wait)
    #expect(election.read(long, now: 9 * Self.second) == .wait)
    #expect(election.read(long, now: 10 * Self.second) == .acquire(long))
    long.leaseDurationSeconds = .max
    #expect(election.read(long, now: 11 * Self.second) == .wait)
  }

  @Test func onlyTheHeldTermIsRenewed() {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    var mine = LeaseRecord(holder: "me", leaseDurationSeconds: 3, acquireTime: "a")
    #expect(election.read(mine, now: 0) == .acquire(mine), "a restart begins a new term")
    election.wrote(mine, now: 0)
    #expect(election.read(mine, now: 2 * Self.second) == .renew(mine))
    mine.acquireTime = "b"
    #expect(election.read(mine, now: 2 * Self.second) == .wait, "a namesake has taken over")
    election.lost()
    #expect(election.read(mine, now: 3 * Self.second) == .wait)
    #expect(election.read(mine, now: 5 * Self.second) == .acquire(mine))
  }

  @Test(arguments: [
    (fencedAt: "t1", dead: "other", age: 0, isTaken: true),
    (fencedAt: "t0", dead: "other", age: 0, isTaken: false),
    (fencedAt: "t1", dead: "third", age: 0, isTaken: false),
    (fencedAt: "t1", dead: "other", age: 2, isTaken: false),
  ])
  func aDeadHolderIsReplacedAtOnceOnlyIfFenced(
    fencedAt: String, dead: String, age: Int, isTaken: Bool
  ) {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    let record = LeaseRecord(lease: [
      "metadata": ["annotations": [LeaseRecord.fencedAnnotation: .string(fencedAt)]],
      "spec": other.spec,
    ])
    let action = election.read(record, now: Int64(age) * Self.second, deaths: [dead: 0])
    #expect(action == (isTaken ? .acquire(record) : .wait))
  }

  @Test func aSlowReadDoesNotCountTowardExpiry() {
    var election = LeaderElection(identity: "me", leaseDurationNanoseconds: 3 * Self.second)
    #expect(election.read(other, now: 5 * Self.second, requestedAt: 0) == .wait)
    #expect(election.read(other, now: 9 * Self.second, requestedAt: 6 * Self.second) == .wait)
  }

  @Test func waitingForATaskHasAnEnd() async {
    let endless = Task<Void, Never> {
      while !Task.isCancelled { try? await Task<Never, Never>.sleep(for: .seconds(3_600)) }
    }
    #expect(await endless.ended(withinMilliseconds: 10) == false)
    endless.cancel()
    #expect(await endless.ended(withinMilliseconds: 60_000))
  }
}
