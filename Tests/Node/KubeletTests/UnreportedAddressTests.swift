import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet
@testable import PodNetwork

/// The addresses of a pod whose runtime reports only some, or none.
@Suite struct UnreportedAddressTests {
  private static let (four, six): (String, String) = ("10.244.0.2", "fd00:10:244::2")

  /// The routes of `ptp` for the pod .2, two pods that share a link, a pod behind a gateway (.5),
  /// and a pod with only IPv4 (.6). The host has the address ::1 on each link.
  private static let routes: PodRoutes = {
    let ipv4 = [(2, 5, "a"), (3, 5, "shared"), (4, 5, "shared"), (5, 7, "far"), (6, 5, "b")].map {
      "\($2)\t0\($0)00F40A\t00000000\t000\($1)\t0\t0\t0\tFFFFFFFF\t0\t0\t0   "
    }
    let zero = String(repeating: "0", count: 32)
    let ipv6 = [
      (1, "100", "00000001", "a"), (1, "000", "80200001", "a"), (2, "400", "00000001", "a"),
      (3, "400", "00000001", "shared"), (5, "400", "00000003", "far"), (1, "100", "00000001", "b"),
    ].map {
      "fd00001002440000000000000000000\($0) 80 \(zero) 00 \(zero) 00000\($1) 00000001 00000000 \($2) \($3)"
    }
    let header =
      "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT"
    return PodRoutes(
      ipv4: ([header] + ipv4).joined(separator: "\n"), ipv6: ipv6.joined(separator: "\n"))
  }()

  private static let ipv4First: String = "10.244.0.0/16,fd00:10:244::/56"
  private static let ipv6First: String = "fd00:10:244::/56,10.244.0.0/16"

  @Test(
    arguments: [
      (ipv4First, [four], "", [four, six]), (ipv4First, [six], "", [four, six]),
      (ipv6First, [four], "", [six, four]), (ipv6First, [six], "", [six, four]),
      (ipv6First, [four], four, [four, six]), (ipv6First, [four], six, [six, four]),
      (ipv4First, [four, six], "", [four, six]), (ipv4First, [], "", []),
      ("10.244.0.0/16", [four], "", [four]), ("10.244.0.0/16,fd00:1::/56", [four], "", [four]),
    ] as [(String, [String], String, [String])])
  func findsTheOtherFamily(ranges: String, reported: [String], podIP: String, expected: [String]) {
    let unreported = UnreportedAddresses(ranges: IPRanges(parsing: ranges)) { Self.routes }
    #expect(unreported.completing(reported, podIP: podIP) == expected)
  }

  @Test(arguments: ["10.244.0.3", "fd00:10:244::3", "10.244.0.5", "10.244.0.6", "10.244.0.7"])
  func neverGuessesAnAddress(reported: String) {
    let unreported = UnreportedAddresses(ranges: IPRanges(parsing: Self.ipv4First)) { Self.routes }
    #expect(unreported.completing([reported]) == [reported])
  }

  @Test(
    arguments: [
      (true, ["10.0.0.2"], false, "", ["10.0.0.2"]), (false, ["10.0.0.2"], true, "", ["10.0.0.2"]),
      (false, ["10.0.0.2"], false, "c-0", []), (true, [], true, "c-0", ["10.0.0.9"]),
      (false, [], true, "c-0", ["10.0.0.9"]), (true, [], true, "older", []),
      (true, [], false, "c-0", []),
    ] as [(Bool, [String], Bool, String, [String])])
  func aRunningContainerKeepsItsAddresses(
    isReady: Bool, addresses: [String], isRunning: Bool, reportedID: String, expected: [String]
  ) {
    var sandbox = Sample.sandbox("s", ready: isReady)
    sandbox.addresses = addresses
    let status: JSONValue = [
      "podIPs": [["ip": "10.0.0.9"]],
      "containerStatuses": [["name": "c", "containerID": .string("docker://\(reportedID)")]],
    ]
    let observed = Sample.observed(
      isRunning ? Sample.running("c") : Sample.exited("c", 1), sandboxes: [sandbox])
    let pod = Sample.pod(["containers": [["name": "c"]]], status: status)
    #expect(observed.addressesInUse(by: pod) == expected)
  }
}
