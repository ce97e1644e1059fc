import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import Scheduler

/// Gangs whose members succeed or are preempted, and gangs that preempt.
@Suite struct GangDisruptionTests {
  private static func member(
    _ name: String, cpu: Int = 4, on node: String? = nil, priority: Int = 0, owner: String? = nil,
    group: String = "g"
  ) -> JSONValue {
    let spec: JSONValue = [
      "schedulingGroup": ["podGroupName": .string(group)], "priority": JSONValue(priority),
    ]
    return pod(name, cpu: "\(cpu)", on: node, owner: owner, spec: spec)
  }

  private static func urgent(_ name: String, cpu: Int = 4, on node: String? = nil) -> JSONValue {
    var spec: JSONValue = ["priority": 10]
    if let node { spec["nodeSelector"] = ["kubernetes.io/hostname": .string(node)] }
    return pod(name, cpu: "\(cpu)", spec: spec)
  }

  private static func ended(_ pod: JSONValue, _ phase: String = "Succeeded") -> JSONValue {
    var pod = pod
    pod["status"] = ["phase": .string(phase)]
    return pod
  }

  /// `isListed`: the scheduler first sees the pod after its end, as after a failover.
  @Test(arguments: ["Succeeded", "Failed", "evicted", "deleted"], [false, true])
  func onlyASucceededMemberStillCounts(end: String, isListed: Bool) {
    var world = GangWorld(nodes: 2)
    let short = Self.member("short", on: "n0")
    if !isListed { world.put("short", short) }
    var finished = Self.ended(short, end == "Failed" ? end : "Succeeded")
    if end == "evicted" {
      finished.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    }
    world.put("short", finished)
    if end == "deleted" { world.put("short", nil) }
    world.group("g", 2)
    world.put("again", Self.member("again"))
    world.run()
    #expect(world.bound.contains("again") == (end == "Succeeded"))
  }

  @Test(arguments: [("first", true), ("second", false)])
  func anEarlierRunDoesNotCountForTheNext(owner: String, isScheduled: Bool) {
    var world = GangWorld(nodes: 2)
    world.group("g", 2)
    for name in ["a", "b"] {
      world.put(name, Self.ended(Self.member(name, on: "n0", owner: "first")))
    }
    world.put("next", Self.member("next", owner: owner))
    world.run()
    #expect(world.bound.contains("next") == isScheduled)
  }

  /// `minCount`, the priorities of the members on n0, n1 and n2, and the victims for n0.
  @Test(arguments: [
    (3, [0, 0, 0], ["g0", "g1", "g2"]), (2, [0, 0, 0], ["g0"]),
    (4, [0, 0, 0], ["g0", "g1", "g2"]),
    (3, [0, 0, 20], []), (2, [0, 0, 20], ["g0"]), (1, [0, 20, 20], ["g0"]),
  ])
  func aGangKeepsItsMinimumOrGoesWhole(minCount: Int, priorities: [Int], victims: [String]) {
    var world = GangWorld(nodes: 3)
    world.group("g", minCount)
    for (index, priority) in priorities.enumerated() {
      world.put("g\(index)", Self.member("g\(index)", on: "n\(index)", priority: priority))
    }
    world.put("urgent", Self.urgent("urgent", on: "n0"))
    world.run()
    #expect(world.victims == victims)
  }

  @Test(arguments: [2, 4]) func aSinglePodGoesBeforeAGangOfItsPriority(cpu: Int) {
    var world = GangWorld(nodes: 2)
    world.group("g", 2)
    world.put("x0", Self.member("x0", cpu: 1, on: "n0"))
    world.put("x1", Self.member("x1", cpu: 1, on: cpu == 2 ? "n1" : "n0"))
    world.put("a", pod("a", cpu: "\(cpu)", on: "n1"))
    world.put("urgent", Self.urgent("urgent", cpu: 3, on: cpu == 2 ? "n1" : nil))
    world.run()
    #expect(world.victims == ["a"])
  }

  @Test func aGangThatGoesWholeSparesOtherVictims() {
    var world = GangWorld(nodes: 1)
    world.group("g", 2)
    world.put("g0", Self.member("g0", cpu: 1, on: "n0", priority: 1))
    world.put("g1", Self.member("g1", cpu: 2, on: "n0", priority: 1))
    world.put("a", pod("a", cpu: "1", on: "n0"))
    world.put("urgent", Self.urgent("urgent", cpu: 3))
    world.run()
    #expect(world.victims == ["g0", "g1"])
  }

  /// The preemptors are decided before any deletion is observed.
  @Test(arguments: UInt64(0)..<150) func preemptionNeverLeavesPartOfAGang(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var world = GangWorld(nodes: 4)
    let minCounts = ["a": 2 + random.next(below: 3), "b": 2 + random.next(below: 3)]
    for (group, minCount) in minCounts.sorted(by: <) {
      world.group(group, minCount)
      for index in 0..<4 {
        let priority = random.next(below: 8) == 0 ? 20 : random.next(below: 2)
        let name = "\(group)\(index)"
        world.put(
          name, Self.member(name, cpu: 2, on: "n\(index)", priority: priority, group: group))
      }
    }
    if random.next(below: 2) == 0 {
      world.group("u", 2)
      world.members("u", [2, 2 + random.next(below: 2)], spec: ["priority": 10])
    }
    for index in 0...random.next(below: 3) {
      world.put("p\(index)", Self.urgent("p\(index)", cpu: 2, on: "n\(random.next(below: 4))"))
    }
    world.run()
    for (group, minCount) in minCounts {
      let left = 4 - Set(world.victims).count { $0.hasPrefix(group) }
      #expect(left == 0 || left >= minCount, "\(group): \(world.victims)")
    }
  }

  @Test(arguments: [1, 2]) func aGangOverTheTransactionLimitPreemptsNothing(limit: Int) {
    var world = GangWorld(nodes: 2)
    world.transactionLimit = limit
    for index in 0..<2 { world.put("low\(index)", pod("low\(index)", cpu: "4", on: "n\(index)")) }
    world.group("g", 2)
    world.members("g", [4, 4], spec: ["priority": 10])
    world.run()
    #expect(world.victims == (limit == 2 ? ["low0", "low1"] : []))
    #expect(world.state.cluster.hasNominations == (limit == 2))
    #expect(world.condition("g").hasPrefix("False SchedulerError: cannot bind 2") == (limit == 1))
    guard limit == 1 else { return }
    world.transactionLimit = 2
    world.run(after: SchedulingQueue.maximumWaitMilliseconds)
    #expect(world.victims == ["low0", "low1"])
  }
}
