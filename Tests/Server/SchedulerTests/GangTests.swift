import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import Scheduler

/// Gang scheduling on the pure state, with a model of the API server around it.
@Suite struct GangTests {
  private typealias World = GangWorld

  /// Nodes, `minCount`, the members' CPUs, and the members that end up bound.
  @Test(arguments: [
    (2, 4, [2, 2, 2, 2], 4), (2, 5, [2, 2, 2, 2, 2], 0), (2, 3, [2, 2, 2, 2, 2], 4),
    (2, 3, [1, 1, 4], 3), (1, 2, [4, 1, 1], 2), (2, 3, [1, 1], 0), (1, 1, [3, 3], 1),
  ])
  func bindsAllOrNothing(nodes: Int, minCount: Int, cpus: [Int], expected: Int) {
    var world = World(nodes: nodes)
    world.group("g", minCount)
    world.members("g", cpus)
    world.run()
    #expect(world.bound.count == expected && world.heldCount == expected)
    #expect(world.condition("g").hasPrefix("True Scheduled") == (expected > 0))
  }

  @Test func aWaitingGangSaysWhy() {
    var world = World(nodes: 1)
    world.members("g", [3])
    world.run()
    #expect(world.reports.isEmpty)
    world.run(after: 1_000)
    #expect(world.reports.last?.message.hasPrefix(#"pod group "g" not found"#) == true)
    world.group("g", 2)
    world.run(after: 20)
    world.run(after: 1_000)
    #expect(world.reports.last?.message == #"pod group "g" needs 2 pods before any is scheduled"#)
    #expect(
      world.condition("g") == "False Unschedulable: waiting for pods: 1 of 2 can be scheduled")
    world.members("g", [3], from: 1)
    world.run()
    let message =
      #"pod group "g" needs 2 pods to fit together, but only 1 did; "#
      + "pod g1: 0/1 nodes are available: 1 Insufficient cpu."
    #expect(world.condition("g") == "False Unschedulable: \(message)")
    #expect(world.reports.suffix(2).map(\.message) == [message, message])
    #expect(world.heldCount == 0 && !world.state.cluster.hasNominations)
    world.state.nodeChanged("new", node("new"), revision: 99)
    world.run(after: 20, commits: false)
    #expect(world.inFlight.map(\.cause) == [99])
  }

  @Test(arguments: [(409, 1_000, ""), (503, 1_000, "SchedulerError"), (413, 300_000, "lower")])
  func aFailedTransactionBindsNoMember(code: Int, delay: Int64, reported: String) throws {
    var world = World(nodes: 2)
    world.group("g", 2)
    world.members("g", [1, 1, 1])
    world.run(commits: false)
    let gang = try #require(world.inFlight.first)
    world.inFlight = []
    let error = APIStatus(code: code, reason: "", message: "no")
    let reports = world.state.gangBindingFailed(gang, error, now: 0)
    #expect(gang.attempts.count == 2 && reports.count == (reported.isEmpty ? 0 : 2))
    #expect(reported.isEmpty || world.condition("g").contains(reported))
    world.run(after: delay - 100)
    #expect(world.bound.isEmpty && world.heldCount == 0)
    world.run(after: 100)
    #expect(world.bound.count == 3)
  }

  @Test func membersMayDependOnEachOther() {
    var world = World(nodes: 2)
    world.group("g", 2)
    world.members("g", [2], spec: ScheduleTests.affinity("podAffinity"))
    let spec: JSONValue = ["schedulingGroup": ["podGroupName": "g"]]
    world.put("web", pod("web", cpu: "1", labels: ["app": "web"], spec: spec))
    world.run()
    #expect(world.bound == ["g0", "web"])
  }

  @Test(arguments: [(2, ["low0", "low1"]), (3, [])])
  func preemptsOnlyIfTheWholeGangThenFits(size: Int, victims: [String]) {
    var world = World(nodes: 2)
    for number in 0..<2 {
      world.put("low\(number)", pod("low\(number)", cpu: "4", on: "n\(number)"))
    }
    world.group("g", size)
    world.members("g", Array(repeating: 4, count: size), spec: ["priority": 10])
    world.run()
    #expect(world.reports.flatMap { $0.preemption?.victims ?? [] }.map(\.uid).sorted() == victims)
    #expect(world.heldCount == 2 && world.state.cluster.hasNominations == !victims.isEmpty)
    // The freed nodes are kept for the gang.
    for victim in victims { world.put(victim, nil) }
    world.put("other", pod("other", cpu: "4"))
    world.run(after: 20)
    world.run(after: 1_000)
    #expect(world.bound == (victims.isEmpty ? ["low0", "low1"] : ["g0", "g1"]))
  }

  @Test(arguments: [1, 2]) func provisionsVolumesOnlyIfTheWholeGangFits(nodes: Int) {
    typealias Volumes = VolumeFilterTests
    var world = World(nodes: nodes)
    world.state.classChanged("waits", Volumes.storageClass("waits", "WaitForFirstConsumer"))
    let key = Volumes.claim("waits").key
    world.state.claimChanged(key, Volumes.claim("waits"))
    world.group("g", 2)
    world.members("g", [3], spec: ["volumes": [["persistentVolumeClaim": ["claimName": "data"]]]])
    world.members("g", [3], from: 1)
    world.run()
    #expect(world.reports.compactMap(\.decision.node) == (nodes == 2 ? ["n0"] : []))
    #expect(
      world.bound.isEmpty && (world.state.cluster.storage.assumption(key) != nil) == (nodes == 2))
    guard nodes == 2 else { return }
    world.state.volumeChanged("v", Volumes.volume("v", on: "n0"))
    world.state.claimChanged(key, Volumes.claim("waits", volume: "v", phase: "Bound"))
    world.run()
    #expect(world.bound == ["g0", "g1"])
  }

  /// Each member claims one device. The first already has its own, as after a failed leader.
  @Test(arguments: [2, 3]) func keepsDevicesOnlyIfTheWholeGangFits(devices: Int) {
    var world = World(nodes: 1)
    world.state.deviceClassChanged("x", ["metadata": ["name": "x"]])
    world.state.deviceSliceChanged("s", slice("n0", devices))
    world.group("g", 3)
    for index in 0..<3 {
      var claim = json(
        #"{"metadata":{"name":"c\#(index)","namespace":"n"},"spec":{"devices":{"requests":[{"name":"r","#
          + #""exactly":{"deviceClassName":"x","allocationMode":"ExactCount","count":1}}]}}}"#)
      if index == 0 {
        claim["status"] = json(
          #"{"reservedFor":[{"uid":"g0"}],"allocation":{"devices":{"results":["#
            + #"{"driver":"x.example.com","pool":"n0","device":"d0"}]}}}"#)
      }
      world.state.deviceClaimChanged(claim.key, claim)
      let reference: JSONValue = ["name": "gpu", "resourceClaimName": .string(claim.meta.name)]
      world.members("g", [1], from: index, spec: ["resourceClaims": [reference]])
    }
    world.run()
    let fits = devices == 3
    #expect(world.bound.count == (fits ? 3 : 0))
    #expect(world.state.cluster.devices.taken.count == (fits ? 3 : 1))
    let first = DeviceSnapshot.Return.devices(of: ObjectKey(namespace: "n", name: "c0"))
    #expect(world.reports.flatMap(\.returned) == (fits ? [] : [first]))
  }

  /// Three gangs each need six of eight slots. Events, steps and failures interleave at random, and
  /// a gang leaves once it is bound.
  @Test(arguments: UInt64(0)..<40) func competingGangsAllRunAndNeverInPart(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var world = World(nodes: 4)
    var remaining: Set = ["a", "b", "c"]
    for name in remaining.sorted() { world.group(name, 6) }
    for tick in 0..<4_000 where !remaining.isEmpty {
      let (name, index) = (random.pick(remaining.sorted()), random.next(below: 6))
      let bound = world.bound.count { $0.hasPrefix(name) }
      #expect(bound == 0 || bound == 6)
      world.now += 50
      switch random.next(below: 10) {
      case 0...2 where world.pods["\(name)\(index)"] == nil: world.members(name, [2], from: index)
      case 3 where bound == 0 && tick < 400: world.put("\(name)\(index)", nil)
      case 4 where bound == 6:
        for index in 0..<6 { world.put("\(name)\(index)", nil) }
        remaining.remove(name)
      case 5:
        guard let gang = world.inFlight.first else { continue }
        let isIntact = gang.attempts.allSatisfy { world.state.assumed[$0.pod.uid] != nil }
        if isIntact, random.next(below: 3) > 0 {
          world.commit()
        } else {
          world.inFlight.removeFirst()
          let error = APIStatus(code: 409, reason: "Conflict", message: "")
          _ = world.state.gangBindingFailed(gang, error, now: world.now)
        }
      default: _ = world.step()
      }
      guard world.state.trial == nil else { continue }
      #expect(world.heldCount == world.bound.count + world.state.assumed.count)
    }
    #expect(remaining.isEmpty)
  }
}
