import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct ServiceCIDRPlannerTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  func range(_ name: String, _ prefixes: JSONValue, deletedAt: JSONValue? = nil) -> JSONValue {
    var range: JSONValue = ["metadata": ["name": .string(name)], "spec": ["cidrs": prefixes]]
    range.set(deletedAt, at: "metadata", "deletionTimestamp")
    return range
  }

  @Test func aRangeServesUntilItIsDeleted() {
    let one = range("one", ["10.1.0.0/24"])
    let planner = ServiceCIDRPlanner(ranges: [one], addresses: ["10.1.0.7"], now: now)
    #expect(planner.step(for: one) == .serve)
    let ready = planner.status(of: one, isReady: true)
    #expect(Conditions.isTrue("Ready", in: ready))
  }

  @Test(
    arguments: [
      // What it holds, what the other holds, whose addresses are in use.
      (["10.1.0.0/24"], ["10.2.0.0/24"], ["10.1.0.7"], .block),
      (["10.1.0.0/24"], ["10.2.0.0/24"], ["10.2.0.7"], .release),
      (["10.1.0.0/24"], ["10.1.0.0/16"], ["10.1.0.7"], .release),
      (["10.1.0.0/16"], ["10.1.0.0/24"], ["10.1.0.7"], .release),
      (["10.1.0.0/16"], ["10.1.0.0/24"], ["10.1.1.7"], .block),
      (["10.1.0.0/20"], ["10.9.0.0/20"], ["10.1.16.1"], .release),
      (["10.1.0.0/20"], ["10.9.0.0/20"], ["10.1.15.1"], .block),
      (["fd00::/112"], ["10.2.0.0/24"], ["fd00::7"], .block),
      (["fd00::/112"], ["10.2.0.0/24"], ["fd00::1:7"], .release),
    ] as [(JSONValue, JSONValue, [String], ServiceCIDRPlanner.Step)])
  func aDeletedRangeStaysWhileServicesNeedIt(
    own: JSONValue, other: JSONValue, addresses: [String], step: ServiceCIDRPlanner.Step
  ) {
    let leaving = range("one", own, deletedAt: "2025-12-31T23:59:00Z")
    let planner = ServiceCIDRPlanner(
      ranges: [leaving, range("two", other)], addresses: addresses, now: now)
    #expect(planner.step(for: leaving) == step)
    #expect(!Conditions.isTrue("Ready", in: planner.status(of: leaving, isReady: false)))
  }

  @Test func serversHaveTimeToHearOfIt() {
    let leaving = range("one", ["10.1.0.0/24"], deletedAt: "2025-12-31T23:59:57Z")
    let planner = ServiceCIDRPlanner(ranges: [leaving], addresses: [], now: now)
    #expect(planner.step(for: leaving) == .wait(milliseconds: 7_000))
  }
}
