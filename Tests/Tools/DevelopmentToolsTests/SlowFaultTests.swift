import ChildProcesses
import Foundation
import TestSupport
import Testing

@testable import DevelopmentTools

struct SlowFaultTests {
  private let packet: [UInt8] = [UInt8](repeating: 0, count: 1_250)

  private func schedule(_ fault: SlowFault) -> PacketSchedule {
    var schedule = PacketSchedule()
    schedule.condition = fault.condition(servers: [1, 2, 3], leader: 1, follower: 2)
    return schedule
  }

  @Test(arguments: [(1, 2, 500), (2, 1, 500), (3, 2, 500), (1, 3, 0)])
  func onlyTheLinksOfADistantServerAreDelayed(source: Int, destination: Int, milliseconds: Int) {
    var schedule = schedule(.delayFollower)
    schedule.send(packet, from: source, to: destination, at: .zero)
    #expect(schedule.nextArrival == .milliseconds(milliseconds))
  }

  @Test func aLinkKeepsItsOrderAndDelaysNoOther() {
    var schedule = schedule(.delayFollower)
    for (byte, destination) in zip(UInt8(1)..., [2, 2, 3]) {
      schedule.send([byte], from: 1, to: destination, at: .zero)
    }
    #expect(schedule.takeArrived(at: .milliseconds(499)).map(\.bytes) == [[3]])
    #expect(schedule.takeArrived(at: .milliseconds(500)).map(\.bytes) == [[1], [2]])
  }

  /// Each packet takes 2 ms, so 50 wait behind the first.
  @Test func aServersPeersShareItsBandwidthAndItsQueueIsBounded() {
    var schedule = schedule(.bandwidth)
    for number in 0..<100 { schedule.send(packet, from: 1, to: 2 + number % 2, at: .zero) }
    schedule.send(packet, from: 2, to: 1, at: .zero)
    let arrivals = schedule.takeArrived(at: .seconds(9)).map(\.arrival)
    #expect(arrivals == ([1] + (1...51)).map { .milliseconds(2 * $0) })
  }

  @Test func thePacketsInFlightAreBounded() {
    var schedule = schedule(.delayAll)
    for _ in 0...PacketSchedule.maximumPackets { schedule.send([], from: 1, to: 2, at: .zero) }
    #expect(schedule.takeArrived(at: .seconds(1)).count == PacketSchedule.maximumPackets)
  }

  @Test(
    .enabled(if: Privileges.isAdministrator, "a seccomp filter needs CAP_SYS_ADMIN"),
    arguments: [[], ["--data"]])
  func onlyTheSyncsOfASlowServerAreDelayed(flags: [String]) async throws {
    let (disks, directory) = (SlowDisks(), try TemporaryDirectory())
    defer { withExtendedLifetime(directory) {} }
    disks.impose(SlowCondition(syncTimes: [2: .milliseconds(200)]))
    let start = ContinuousClock.now
    for server in [1, 2] {
      let process = try disks.start(["sync", directory.path] + flags, .init(), on: server)
      #expect(await process.waited() == .exited(0))
      #expect(disks.delayedSyncs == server - 1)
    }
    #expect(ContinuousClock.now - start >= .milliseconds(200))
  }

  @Test(
    arguments: [
      (2_000, 1_000, 3, true), (2_001, 1_000, 1, false), (20, 1_000, 4, false),
      (15_000, nil, 1, true), (15_001, nil, 1, false), (16_000, 8_000, 1, true),
    ] as [(Int, Int?, Int64, Bool)])
  func theVerdictComparesWithEtcd(failover: Int, etcd: Int?, elections: Int64, works: Bool) {
    var result = SlowResult(
      scenario: SlowScenario(name: "row"),
      taffrail: .init(electionsAfterKill: elections, failover: .milliseconds(failover)),
      etcd: .init(failover: etcd.map { .milliseconds($0) }, errors: ["a write failed"]))
    #expect(result.failures.isEmpty == works)
    #expect(result.cells[0].last == (works ? "yes" : "NO"))
    result.taffrail.errors = ["a read failed"]
    #expect(result.failures.contains("row: a read failed"))
  }
}
