import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import APIRegistry

/// Cluster IPs on clusters with IPv6.
@Suite struct DualStackAllocatorTests {
  private static let dual: String = "10.96.0.0/16,fd00::/64"

  private func allocator(_ text: String, isTaken: @escaping (Key) -> Bool = { _ in false }) throws
    -> ServiceAllocator
  {
    let ranges = try #require(IPRanges(serviceRanges: text))
    return ServiceAllocator(
      families: ranges.families, ranges: Array(ranges), nodePorts: 30000...30003, isTaken: isTaken)
  }

  /// The expectation lists `ipFamilies` and the families of `clusterIPs`, or the rejected field.
  @Test(
    arguments: [
      (dual, [:], "4/4"), ("fd00::/64,10.96.0.0/16", [:], "6/6"), ("fd00::/48", [:], "6/6"),
      (dual, ["ipFamilies": ["IPv6"]], "6/6"), (dual, ["clusterIP": "fd00::5"], "6/6"),
      (dual, ["ipFamilyPolicy": "PreferDualStack"], "46/46"),
      (dual, ["ipFamilyPolicy": "RequireDualStack", "ipFamilies": ["IPv6"]], "64/64"),
      (dual, ["ipFamilyPolicy": "PreferDualStack", "clusterIP": "fd00::5"], "64/64"),
      (dual, ["clusterIP": "fd00::ffff:ffff:ffff:ffff"], "6/6"),
      (dual, ["clusterIP": "None", "selector": ["a": "b"]], "4/"),
      (
        dual, ["clusterIP": "None", "selector": ["a": "b"], "ipFamilyPolicy": "PreferDualStack"],
        "46/"
      ),
      ("fd00::/64", ["clusterIP": "None"], "64/"),
      ("fd00::/64", ["ipFamilyPolicy": "PreferDualStack"], "6/6"),
      ("fd00::/64", ["ipFamilyPolicy": "RequireDualStack"], "spec.ipFamilyPolicy"),
      ("fd00::/64", ["ipFamilies": ["IPv4"]], "spec.ipFamilies[0]"),
      ("fd00::/64", ["clusterIP": "10.96.0.5"], "spec.clusterIPs[0]"),
      (dual, ["ipFamilies": ["IPv4", "IPv6"]], "spec.ipFamilyPolicy"),
      (dual, ["clusterIP": "fd00::"], "spec.clusterIPs"),
      (dual, ["clusterIP": "fd01::1"], "spec.clusterIPs"),
    ] as [(String, JSONValue, String)])
  func aNewServiceGetsItsFamilies(ranges: String, spec: JSONValue, expected: String) throws {
    var allocator = try allocator(ranges)
    var service: JSONValue = ["spec": spec]
    do throws(APIStatus) {
      try allocator.complete(&service, old: nil)
    } catch {
      #expect(error.causes.map(\.field) == [expected])
      return
    }
    let families = CoreV1.Service(service).spec.ipFamilies.map { $0.suffix(1) }.joined()
    let addresses = Allocations.clusterAddresses(of: service).map { $0.contains(":") ? "6" : "4" }
    #expect("\(families)/\(addresses.joined())" == expected)
  }

  @Test func aHugeRangeCostsOneLookup() throws {
    var lookups = 0
    var allocator = try allocator("fd00::/8") { _ in
      lookups += 1
      return false
    }
    var service: JSONValue = ["spec": [:]]
    try allocator.complete(&service, old: nil)
    #expect(lookups == 1)
  }

  @Test func aFullSecondaryRangeFailsTheService() throws {
    var allocator = try allocator("10.96.0.0/16,fd00::/126") { "\($0)".contains(":") }
    var service: JSONValue = ["spec": ["ipFamilyPolicy": "PreferDualStack"]]
    let error = #expect(throws: APIStatus.self) { try allocator.complete(&service, old: nil) }
    #expect(error?.message.contains("range is full") == true)
  }

  @Test func aRetryKeepsTheRequestedPrimaryAddress() throws {
    var allocator = try allocator(Self.dual)
    var service: JSONValue = [
      "spec": ["ipFamilyPolicy": "RequireDualStack", "clusterIP": "10.96.0.5"]
    ]
    try allocator.complete(&service, old: nil)
    ServiceAllocator.withdraw(allocator.given, from: &service)
    #expect(Allocations.clusterAddresses(of: service) == ["10.96.0.5"])
    try allocator.complete(&service, old: nil)
    #expect(Allocations.clusterAddresses(of: service).count == 2)
  }

  @Test(arguments: [
    "", "10.96.0.0/16,", "10.96.0.0/16,10.97.0.0/16", "fd00::/127", "::/0", "::ffff:10.0.0.0/112",
    "10.96.0.0/16,fd00::/64,fd01::/64",
  ])
  func invalidRangesAreRejected(text: String) { #expect(IPRanges(serviceRanges: text) == nil) }
}
