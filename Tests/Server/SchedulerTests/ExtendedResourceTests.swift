import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// Devices that pods ask for as resources (KEP-5004).
@Suite struct ExtendedResourceTests {
  private static let gpu = "example.com/gpu"

  private static func container(
    _ name: String, _ count: Int, resource: String = gpu, isSidecar: Bool = false
  ) -> JSONValue {
    var container: JSONValue = ["name": .string(name)]
    container.set(.string("\(count)"), at: "resources", "requests", resource)
    container.set("100m", at: "resources", "requests", "cpu")
    if isSidecar { container["restartPolicy"] = "Always" }
    return container
  }

  private static func pod(
    _ containers: [JSONValue], initial: [JSONValue] = [], name: String = "p"
  ) -> JSONValue {
    [
      "metadata": ["name": .string(name), "namespace": "n", "uid": .string(name)],
      "spec": ["containers": .array(containers), "initContainers": .array(initial)],
    ]
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var containers: [JSONValue]
    var initial: [JSONValue] = []
    /// Containers and requests by their positions, with the devices of each.
    var requests: [String]
    var mappings: [String]
    var testDescription: String { name }
  }

  static let cases: [Case] = [
    Case(
      name: "each container has its own", containers: [container("a", 2), container("b", 1)],
      requests: ["0-1=2", "1-1=1"], mappings: ["a 0-1", "b 1-1"]),
    Case(
      name: "init containers use what others have later", containers: [container("a", 2)],
      initial: [container("i", 1)], requests: ["1-1=2"], mappings: ["a 1-1", "i 1-1"]),
    Case(
      name: "init containers share what is more", containers: [container("a", 1)],
      initial: [container("i", 2), container("j", 4)], requests: ["1-1=3", "2-1=1"],
      mappings: ["a 2-1", "i 2-1", "i 1-1", "j 2-1", "j 1-1"]),
    Case(
      name: "what a sidecar has is taken", containers: [container("a", 0)],
      initial: [container("s", 1, isSidecar: true), container("i", 1)],
      requests: ["0-1=1", "1-1=1"], mappings: ["s 0-1", "i 1-1"]),
  ]

  @Test(arguments: cases) func containersHaveRequests(example: Case) {
    let claim = ExtendedClaim(
      for: Self.pod(example.containers, initial: example.initial), classes: [Self.gpu: "x"])
    func short(_ name: JSONValue?) -> String {
      let parts = (name?.stringValue ?? "").split(separator: "-")
      return parts.count == 4 ? "\(parts[1])-\(parts[3])" : "?"
    }
    let requests = claim.requests.map {
      "\(short($0["name"]))=\($0.at("exactly", "count")?.intValue ?? 0)"
    }
    #expect(requests == example.requests)
    let mappings = claim.mappings.map {
      "\($0["containerName"]?.stringValue ?? "") \(short($0["requestName"]))"
    }
    #expect(mappings == example.mappings)
  }

  private static func deviceClass(_ name: String, created: String = "2026-01-01T00:00:00Z")
    -> JSONValue
  {
    [
      "metadata": ["name": .string(name), "creationTimestamp": .string(created)],
      "spec": [
        "extendedResourceName": .string(gpu),
        "selectors": [["cel": ["expression": "device.driver == 'x.example.com'"]]],
      ],
    ]
  }

  /// `devices` has two, `plugin` has one by itself.
  private static func state() -> SchedulerState {
    var state = SchedulerState()
    var plugin = node("plugin", cpu: "64")
    plugin.set("1", at: "status", "allocatable", gpu)
    state.nodeChanged("plugin", plugin)
    state.nodeChanged("devices", node("devices", cpu: "1"))
    state.deviceClassChanged("gpu", deviceClass("gpu"))
    state.deviceSliceChanged("s", slice("devices", 2))
    return state
  }

  private static func place(_ pod: JSONValue, _ state: inout SchedulerState, now: Int64 = 0)
    -> (node: String, steps: [DeviceStep], message: String)
  {
    state.podChanged(nil, pod, revision: 1, now: now)
    let attempt = state.next(now: now)
    guard case .place(let node, let steps)? = attempt?.decision else {
      return ("", [], attempt?.message ?? "")
    }
    return (node, steps, "")
  }

  @Test(arguments: [
    (gpu, 1, "plugin"), (gpu, 2, "devices"),
    ("deviceclass.resource.kubernetes.io/gpu", 1, "devices"),
    (
      gpu, 3,
      "0/2 nodes are available: 1 Insufficient example.com/gpu, 1 cannot allocate all claims. "
        + "still not schedulable, preemption: 0/2 nodes are available: 2 Preemption is not helpful for "
        + "scheduling."
    ),
    (
      "example.com/other", 1,
      "0/2 nodes are available: 2 Insufficient example.com/other. no new claims to deallocate, "
        + "preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."
    ),
  ])
  func devicesServeNodesThatHaveNothingElse(resource: String, count: Int, expected: String) {
    var state = Self.state()
    let found = Self.place(
      Self.pod([Self.container("a", count, resource: resource)]), &state)
    #expect(found.node + found.message == expected)
    #expect(found.steps.count == (expected == "devices" ? 1 : 0))
    guard let step = found.steps.first else { return }
    #expect(step.allocation?.at("devices", "results")?.arrayValue?.count == count)
    #expect(step.creation?.object.meta.generateName == "p-extended-resources-")
    #expect(step.creation?.mappings[0]?["resourceName"]?.stringValue == resource)
  }

  /// A claim as the server has it once it was made and has its devices.
  private static func made(_ step: DeviceStep) throws -> JSONValue {
    var claim = try #require(step.creation?.object)
    claim.set("p-extended-resources-x", at: "metadata", "name")
    claim.set("c", at: "metadata", "uid")
    claim.set(step.allocation ?? [:], at: "status", "allocation")
    return claim
  }

  @Test func devicesAreGivenOnce() throws {
    var state = Self.state()
    let first = Self.place(Self.pod([Self.container("a", 2)]), &state)
    let claim = try Self.made(try #require(first.steps.first))
    let second = Self.pod([Self.container("a", 2)], name: "q")
    let refused = Self.place(second, &state)
    #expect(refused.message.contains("1 cannot allocate all claims"))
    state.deviceClaimChanged(claim.key, claim)
    let again = state.next(now: 10_000)
    #expect(again?.message.contains("1 cannot allocate all claims") == true)
    state.deviceClaimChanged(claim.key, nil)
    guard case .place("devices", _)? = state.next(now: 20_000)?.decision else {
      Issue.record("the devices are free, and not given")
      return
    }
  }

  @Test func theClaimOfAnEarlierTryGoesFirst() throws {
    var state = Self.state()
    let pod = Self.pod([Self.container("a", 2)])
    var other = state
    let claim = try Self.made(try #require(Self.place(pod, &other).steps.first))
    state.deviceClaimChanged(claim.key, claim)
    state.podChanged(nil, pod, revision: 1, now: 0)
    let next = state.next(now: 0)
    let attempt = try #require(next)
    #expect(attempt.returned == [.claim(claim.key)])
    #expect(
      attempt.message
        == "0/2 nodes are available: 1 Insufficient example.com/gpu, 1 cannot schedule extended "
        + "resource claim. deletion of ResourceClaim completed")
    state.deviceClaimChanged(claim.key, nil)
    #expect(state.next(now: 5_000)?.decision != nil)
  }

  @Test func theNewestClassOfAResourceServes() throws {
    var state = Self.state()
    state.deviceClassChanged(
      "newer", Self.deviceClass("newer", created: "2026-02-01T00:00:00Z"))
    let steps = Self.place(Self.pod([Self.container("a", 2)]), &state).steps
    let request = steps.first?.creation?.object.at("spec", "devices", "requests")?[0]
    #expect(request?.at("exactly", "deviceClassName") == "newer")
  }
}
