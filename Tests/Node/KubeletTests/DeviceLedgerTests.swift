import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import Kubelet

@Suite struct DeviceLedgerTests {
  private let resource: String = DeviceSample.resource

  private func makeLedger(_ count: Int, unhealthy: Set<Int> = []) -> DeviceLedger {
    var ledger = DeviceLedger()
    ledger.setDevices(DeviceSample.devices(count, unhealthy: unhealthy), of: resource)
    return ledger
  }

  private func reserve(
    _ containers: String, _ uid: String, in ledger: inout DeviceLedger, preferred: [String] = []
  ) throws -> String {
    try DeviceRequest.all(of: DeviceSample.pod(containers)).map {
      try ledger.reserve($0, for: uid, preferred: preferred).joined(separator: "+")
    }.joined(separator: " ")
  }

  @Test(arguments: [
    ("a1 a2", "d0 d1+d2"), ("i2 a1 a2", "d0+d1 d0 d1+d2"), ("i1 i2 a1", "d0 d0+d1 d0"),
    ("s1 a1", "d0 d1"), ("i2 s1 i2 a1", "d0+d1 d0 d1+d2 d1"), ("a0 a1", "d0"),
  ])
  func onlyInitContainersPassTheirDevicesOn(containers: String, expected: String) throws {
    var ledger = makeLedger(3)
    #expect(try reserve(containers, "u", in: &ledger) == expected)
  }

  @Test func aPreferenceCountsOnlyForFreeHealthyDevices() throws {
    var ledger = makeLedger(5, unhealthy: [3])
    #expect(try reserve("a1", "first", in: &ledger) == "d0")
    let preferred = ["d0", "d3", "unknown", "d4", "d4"]
    #expect(try reserve("a2", "second", in: &ledger, preferred: preferred) == "d4+d1")
    #expect(throws: DeviceError.self) { try reserve("a2", "third", in: &ledger) }
    #expect(ledger.assignments["third"] == nil)
    ledger.set([], of: "first")
    #expect(try reserve("a2", "third", in: &ledger) == "d0+d2")
  }

  @Test func aSecondReservationReplacesOnlyUnhealthyDevices() throws {
    var ledger = makeLedger(4)
    #expect(try reserve("a2", "u", in: &ledger, preferred: ["d3", "d2"]) == "d3+d2")
    ledger.setDevices(DeviceSample.devices(4, unhealthy: [3]), of: resource)
    #expect(ledger.usableCount(of: resource) == 4)
    #expect(try reserve("a2", "u", in: &ledger) == "d2+d0")
    #expect(ledger.usableCount(of: resource) == 3)
  }

  @Test func aStaleCheckpointYieldsToTheDevicesNewPod() throws {
    var ledger = makeLedger(2)
    #expect(try reserve("a1", "new", in: &ledger) == "d0")
    ledger.set(ledger.assignments["new"] ?? [], of: "stale")
    #expect(try reserve("a1", "stale", in: &ledger) == "d1")
    #expect(try reserve("a1", "new", in: &ledger) == "d0")
  }

  @Test func resourcesThatAClaimServesAreNotRequested() {
    var pod = DeviceSample.pod("a1 a1").view.json
    pod.set(
      [["containerName": "c0", "resourceName": .string(resource), "requestName": "r"]],
      at: "status", "extendedResourceClaimStatus", "requestMappings")
    #expect(DeviceRequest.all(of: PodSpecification(pod)).map(\.container) == ["c1"])
    #expect(DeviceRequest.all(of: DeviceSample.pod("a1", resource: "cpu")).isEmpty)
  }

  @Test func tenThousandDevicesAreSharedOut() throws {
    var ledger = makeLedger(10_000)
    for pod in 0..<10 { _ = try reserve("a1000", "pod-\(pod)", in: &ledger) }
    #expect(Set(ledger.assignments.values.joined().flatMap(\.ids)).count == 10_000)
    #expect(throws: DeviceError.self) { try reserve("a1", "late", in: &ledger) }
  }

  /// Interleaves reservations, grants, health changes, releases and restarts from checkpoints.
  @Test(arguments: UInt64(0)..<20) func noDeviceIsInTwoPlaces(seed: UInt64) throws {
    typealias Checkpoints = DevicePluginManager.Checkpoints
    var random = SplitMix64(seed: seed)
    let pods = ["a1", "a2 a1", "i3 a1 a1", "i2 s1 i2 a1", "s1 s1 a2", "i1 i2 a3"].map {
      DeviceRequest.all(of: DeviceSample.pod($0))
    }
    var ledger = makeLedger(12)
    var disk: [String: [UInt8]] = [:]
    // The devices that containers were started with.
    var granted: [String: [DeviceRequest: [String]]] = [:]
    var grants = 0
    for _ in 0..<200 {
      let index = random.next(below: pods.count)
      let (uid, request) = ("pod-\(index)", random.pick(pods[index]))
      switch random.next(below: 10) {
      case 0:
        ledger = DeviceLedger(
          assignments: try disk.mapValues { try #require(Checkpoints.decode($0)) })
        ledger.setDevices(DeviceSample.devices(12), of: resource)
      case 1:
        let unhealthy = Set((0..<3).map { _ in random.next(below: 12) })
        ledger.setDevices(
          DeviceSample.devices(10 + random.next(below: 3), unhealthy: unhealthy), of: resource)
      case 2:
        ledger.set([], of: uid)
        (disk[uid], granted[uid]) = (nil, nil)
      case 3:
        // The sandbox is lost, so the pod's devices are reserved again.
        granted[uid] = nil
      default:
        let preferred = (0..<3).map { _ in "d\(random.next(below: 14))" }
        guard granted[uid]?[request] == nil,
          let ids = try? ledger.reserve(request, for: uid, preferred: preferred)
        else { break }
        #expect(Set(ids).count == request.count)
        #expect(ids.allSatisfy { ledger.device($0, of: resource)?.isHealthy == true })
        // Allocate may fail, which leaves a reservation.
        if random.next(below: 4) == 0 { break }
        let assignments = ledger.assignments(of: uid, granting: DeviceSample.grant, for: request)
        disk[uid] = try Checkpoints.encode(assignments)
        ledger.set(assignments, of: uid)
        granted[uid, default: [:]][request] = ids
        grants += 1
      }
      let all = granted.flatMap { uid, held in held.map { (uid: uid, request: $0, ids: $1) } }
      for (offset, one) in all.enumerated() {
        try #require(ledger.assignment(for: one.request, of: one.uid)?.ids == one.ids)
        for other in all[..<offset]
        where one.uid != other.uid || one.request.overlaps(other.request) {
          try #require(Set(one.ids).isDisjoint(with: other.ids))
        }
      }
    }
    #expect(grants > 10)
  }
}
