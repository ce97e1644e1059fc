import ChildProcesses
import Foundation
import JSONDocument
import KubernetesCore
import ServiceProxy

/// Measures the service proxy from a changed EndpointSlice to the end of its `nft` transaction.
public enum ServiceProxyBench {
  static let part: String = "service proxy"
  private static let changes: Int = 200

  /// Runs `measure` in a child process with a network namespace of its own.
  static func run(binary: String, services: Int) throws -> BenchReport {
    let result = try ChildProcess.run(
      ["unshare", "--net", binary, "bench", "service-proxy", String(services)])
    guard let json = try? JSONValue(parsing: result.output), let report = BenchReport(json: json)
    else {
      throw HollowCluster.Failure(
        description:
          "the proxy scenario failed; it needs root, nft and unshare: \(result.errorText)")
    }
    return report
  }

  /// Programs `services` Services of three endpoints, every tenth with a node port, and then removes
  /// and restores one endpoint at a time.
  ///
  /// - Throws: If the process shares its network namespace with its parent.
  public static func measure(services: Int) async throws -> BenchReport {
    let namespaces = try ["self", String(getppid())].map {
      try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\($0)/ns/net")
    }
    guard namespaces[0] != namespaces[1] else {
      throw HollowCluster.Failure(
        description: "this would change the host's nftables; run bench cluster --scenarios proxy")
    }
    // The literal is a valid range.
    let pods = IPRange("10.128.0.0/9")!
    var rules = ServiceRules(
      tableName: "taffrail-bench", nodeName: "node", podRange: pods,
      nodePodRange: pods.subrange(0, prefixLength: 24))
    for number in 0..<services { set(number, endpoints: 3, in: &rules) }
    try await rules.write()
    let (start, cpu) = (ContinuousClock.now, cpuMilliseconds)
    for change in 0..<changes {
      set(change / 2 * 37 % services, endpoints: 2 + change % 2, in: &rules)
      try await rules.write()
    }
    let elapsed = (ContinuousClock.now - start) / .milliseconds(1)
    var report = BenchReport()
    let name = "one change among \(services) Services"
    report.add(part, name, elapsed / Double(changes), "ms")
    report.add(part, "\(name), CPU", (cpuMilliseconds - cpu) / Double(changes), "ms")
    return report
  }

  /// Of this process and its exited children.
  private static var cpuMilliseconds: Double {
    var microseconds = 0
    for target in [RUSAGE_SELF, RUSAGE_CHILDREN] {
      var usage = rusage()
      getrusage(target.rawValue, &usage)
      for time in [usage.ru_utime, usage.ru_stime] {
        microseconds += time.tv_sec * 1_000_000 + time.tv_usec
      }
    }
    return Double(microseconds) / 1e3
  }

  private static func set(_ number: Int, endpoints: Int, in rules: inout ServiceRules) {
    let name = "service-\(number)"
    func address(_ network: Int) -> JSONValue {
      .string("10.\(network).\(number >> 8).\(number & 255)")
    }
    var port: JSONValue = ["port": 80]
    if number % 10 == 0 { port["nodePort"] = JSONValue(30_000 + number / 10) }
    let service: JSONValue = [
      "metadata": ["namespace": "bench", "name": .string(name)],
      "spec": ["clusterIP": address(96), "ports": [port]],
    ]
    let slice: JSONValue = [
      "metadata": ["namespace": "bench", "labels": ["kubernetes.io/service-name": .string(name)]],
      "addressType": "IPv4", "ports": [["port": 8080]],
      "endpoints": .array((0..<endpoints).map { ["addresses": [address(129 + $0)]] }),
    ]
    rules.set(
      ObjectKey(namespace: "bench", name: name), service: service, slices: [slice], zone: nil)
  }
}
