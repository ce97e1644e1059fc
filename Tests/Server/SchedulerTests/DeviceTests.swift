import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// Devices `d0`, `d1` … of a driver: every second one is on the second board, and each has 10 GiB more than
/// the one before.
func slice(
  _ node: String, _ count: Int, place: JSONValue? = nil, generation: Int64 = 1,
  of slices: Int64 = 1,
  taints: JSONValue = []
) -> JSONValue {
  var spec: JSONValue = [
    "driver": "x.example.com",
    "pool": [
      "name": .string(node), "generation": .int(generation), "resourceSliceCount": .int(slices),
    ],
    "devices": .array(
      (0..<count).map { number in
        [
          "name": .string("d\(number)"), "taints": taints,
          "attributes": ["board": ["int": .int(Int64(number % 2))], "fast": ["bool": true]],
          "capacity": ["memory": ["value": .string("\(10 * (number + 1))Gi")]],
        ]
      }),
  ]
  for (key, value) in place?.objectValue ?? ["nodeName": .string(node)] { spec[key] = value }
  return ["metadata": ["name": .string("\(node)-\(generation)")], "spec": spec]
}

private func claim(_ requests: JSONValue, _ more: JSONObject = [:]) -> JSONValue {
  var devices: JSONValue = ["requests": requests]
  for (key, value) in more { devices[key] = value }
  return [
    "metadata": ["name": "c", "namespace": "n", "uid": "c"], "spec": ["devices": devices],
  ]
}

private func request(_ name: String = "r", _ exactly: JSONObject = [:]) -> JSONValue {
  var all: JSONValue = ["deviceClassName": "x", "allocationMode": "ExactCount", "count": 1]
  for (key, value) in exactly { all[key] = value }
  return ["name": .string(name), "exactly": all]
}

private func selecting(_ expression: String) -> JSONObject {
  ["selectors": [["cel": ["expression": .string(expression)]]]]
}

private let user: JSONValue = {
  var user = pod("p", spec: ["resourceClaims": [["name": "gpu", "resourceClaimName": "c"]]])
  user.set("v1", at: "apiVersion")
  return user
}()

@Suite struct DeviceTests {
  private static let classX: JSONValue = [
    "metadata": ["name": "x"],
    "spec": [
      "selectors": [["cel": ["expression": "device.driver == 'x.example.com'"]]],
      "config": [["opaque": ["driver": "x.example.com", "parameters": ["from": "class"]]]],
    ],
  ]

  private func state(_ claim: JSONValue, _ slices: [JSONValue]) -> SchedulerState {
    var state = SchedulerState()
    for name in ["a", "b"] { state.nodeChanged(name, node(name)) }
    state.deviceClassChanged("x", Self.classX)
    for slice in slices { state.deviceSliceChanged(slice.meta.name, slice) }
    state.deviceClaimChanged(claim.key, claim)
    state.podChanged(nil, user, revision: 1, now: 0)
    return state
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var claim: JSONValue
    var slices = [slice("a", 2)]
    /// Requests with their devices; or the message, as far as its first full stop.
    var expected: String
    var testDescription: String { name }
  }

  private static let full = "0/2 nodes are available: 2 cannot allocate all claims"

  static let cases: [Case] = [
    Case(name: "the first that is free", claim: claim([request()]), expected: "r=a/d0"),
    Case(name: "several", claim: claim([request("r", ["count": 2])]), expected: "r=a/d0 r=a/d1"),
    Case(name: "too many", claim: claim([request("r", ["count": 3])]), expected: full),
    Case(
      name: "two requests", claim: claim([request("r"), request("s")]), expected: "r=a/d0 s=a/d1"),
    Case(
      name: "by an expression",
      claim: claim([
        request(
          "r",
          selecting(
            "device.capacity['x.example.com'].memory.compareTo(quantity('15Gi')) > 0 && "
              + "device.attributes['x.example.com'].fast"))
      ]), expected: "r=a/d1"),
    Case(
      name: "a domain that no device knows is empty",
      claim: claim([
        request(
          "r",
          selecting(
            "!has(device.attributes['other.example.com'].fast) && "
              + "device.capacity['other.example.com'].size() == 0"))
      ]), expected: "r=a/d0"),
    Case(
      name: "an expression that can't be evaluated",
      claim: claim([request("r", selecting("device.attributes['x.example.com'].slow"))]),
      expected: "running \"DynamicResources\" filter plugin: claim n/c: selector #0: CEL runtime "
        + "error: no such key: slow"),
    Case(
      name: "on one board",
      claim: claim(
        [request("r"), request("s")],
        ["constraints": [["matchAttribute": "x.example.com/board"]]]), slices: [slice("a", 3)],
      expected: "r=a/d0 s=a/d2"),
    Case(
      name: "one board has not enough",
      claim: claim(
        [request("r"), request("s")],
        ["constraints": [["requests": ["r", "s"], "matchAttribute": "x.example.com/board"]]]),
      expected: full),
    Case(
      name: "the second choice",
      claim: claim([
        [
          "name": "r",
          "firstAvailable": [
            ["name": "many", "deviceClassName": "x", "count": 9],
            ["name": "one", "deviceClassName": "x", "count": 1],
          ],
        ]
      ]), expected: "r/one=a/d0"),
    Case(
      name: "all", claim: claim([request("r", ["allocationMode": "All"])]),
      slices: [slice("b", 3)], expected: "r=b/d0 r=b/d1 r=b/d2"),
    Case(
      name: "all of a pool that is not complete",
      claim: claim([request("r", ["allocationMode": "All"])]), slices: [slice("a", 3, of: 2)],
      expected: full),
    Case(
      name: "what a newer generation has",
      claim: claim([request("r", ["count": 2])]),
      slices: [slice("a", 2), slice("a", 1, generation: 2)], expected: full),
    Case(
      name: "by labels of nodes", claim: claim([request()]),
      slices: [
        slice(
          "pool", 1,
          place: [
            "nodeSelector": [
              "nodeSelectorTerms": [
                [
                  "matchExpressions": [
                    ["key": "kubernetes.io/hostname", "operator": "In", "values": ["b"]]
                  ]
                ]
              ]
            ]
          ])
      ], expected: "r=pool/d0"),
    Case(
      name: "tainted", claim: claim([request()]),
      slices: [slice("a", 1, taints: [["key": "broken", "effect": "NoSchedule"]])], expected: full),
    Case(
      name: "tolerated",
      claim: claim([request("r", ["tolerations": [["key": "broken", "operator": "Exists"]]])]),
      slices: [slice("a", 1, taints: [["key": "broken", "effect": "NoSchedule"]])],
      expected: "r=a/d0"),
    Case(
      name: "no such class", claim: claim([request("r", ["deviceClassName": "y"])]),
      expected: "0/2 nodes are available: request r: device class y does not exist"),
  ]

  @Test(arguments: cases) func allocate(_ example: Case) throws {
    var state = state(example.claim, example.slices)
    let next = state.next(now: 0)
    let attempt = try #require(next)
    guard case .place(_, let steps) = attempt.decision else {
      let message = attempt.decision.message
      #expect(message == example.expected || message == example.expected + ".")
      return
    }
    let results = steps.first?.allocation?.at("devices", "results")?.arrayValue ?? []
    let text = results.map { result in
      "\(result["request"]?.stringValue ?? "")=\(result["pool"]?.stringValue ?? "")/"
        + "\(result["device"]?.stringValue ?? "")"
    }
    #expect(text.joined(separator: " ") == example.expected)
  }

  @Test func allocationsSayWhereTheyAreAndHowToSetThemUp() throws {
    let own: JSONValue = ["opaque": ["driver": "x.example.com", "parameters": ["from": "claim"]]]
    var state = state(
      claim([request("r"), request("s")], ["config": [own]]), [slice("b", 2)])
    guard case .place("b", let steps)? = state.next(now: 0)?.decision else {
      Issue.record("the pod goes nowhere")
      return
    }
    let allocation = try #require(steps.first?.allocation)
    let configurations = allocation.at("devices", "config")?.arrayValue ?? []
    #expect(configurations.map { $0["source"] } == ["FromClass", "FromClaim"])
    #expect(configurations.first?["requests"] == ["r", "s"])
    let term = allocation.at("nodeSelector", "nodeSelectorTerms")?[0]
    #expect(term?["matchFields"]?[0]?["values"] == ["b"])
  }

  /// Devices that are given, even if that is not seen yet, are given to nobody else.
  @Test func devicesAreGivenOnce() throws {
    var state = state(claim([request()]), [slice("a", 1)])
    guard case .place("a", let steps)? = state.next(now: 0)?.decision else {
      Issue.record("the pod goes nowhere")
      return
    }
    var other = claim([request()])
    other.set("d", at: "metadata", "name")
    var second = pod("q", spec: ["resourceClaims": [["name": "gpu", "resourceClaimName": "d"]]])
    second.set("q", at: "metadata", "uid")
    state.podChanged(nil, second, revision: 2, now: 0)
    // Its claim is not there yet: it waits without a word.
    #expect(state.next(now: 0) == nil)
    state.deviceClaimChanged(other.key, other)
    let refused = state.next(now: 2_000)?.message ?? ""
    #expect(refused.contains("still not schedulable, preemption: "))
    // Who shares a claim goes where its devices are.
    var seen = claim([request()])
    seen.set(steps.first?.allocation ?? [:], at: "status", "allocation")
    state.deviceClaimChanged(seen.key, seen)
    var third = user
    third.set("third", at: "metadata", "uid")
    state.podChanged(nil, third, revision: 3, now: 2_000)
    #expect(
      state.next(now: 2_000)?.decision
        == .place(node: "a", devices: [DeviceStep(claim: seen.key)]))
  }
}
