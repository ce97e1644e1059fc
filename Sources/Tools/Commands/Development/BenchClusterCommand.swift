import ArgumentParser
import DevelopmentTools
import Foundation
import JSONDocument

/// `taffrail bench cluster`.
struct BenchClusterCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Benchmark the controllers and the scheduler on hollow nodes.",
    discussion: """
      small, medium and large roll out Deployments on one server. spread and anti-affinity add a \
      placement rule at the medium size. memory measures three servers' memory per pod and during \
      a rolling update, at the medium size. envelope creates, updates and deletes pods on three \
      servers at the large size. proxy changes Services in a network namespace and needs root.
      """)

  @Option(help: "Comma-separated scenarios to run, or all.")
  var scenarios: String = "small,medium,spread,anti-affinity,large"
  @Option(
    help: """
      Comma-separated scenarios to repeat on Kubernetes, or all. Needs etcd, kube-apiserver, \
      kube-controller-manager and kube-scheduler in PATH.
      """)
  var upstream: String = ""
  @Option(help: "Node counts of the small, medium and large scenarios.")
  var nodes: String = "100,1000,5000"
  @Option(help: "Deployments and replicas of each.")
  var workload: String = "100x50"
  @Option(help: "Deployments and replicas for spread and anti-affinity.")
  var constrainedWorkload: String = "10x200"
  @Option(help: "Pod count for memory.")
  var memoryPods: Int = 15_000
  @Option(help: "Comma-separated pod counts for envelope; the last is compared with the first.")
  var envelopePods: String = "15000,150000"
  @Option(help: "Comma-separated Service counts for proxy; the last is compared with the first.")
  var services: String = "500,5000"
  @Option(help: "The taffrail executable to measure (default: this one).")
  var binary: String?
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws { _ = try bench() }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = try bench()
      do { try await bench.run() } catch {
        try bench.report.publish(targets: bench.targets, jsonPath: json)
        throw error
      }
      try bench.report.publish(targets: bench.targets, jsonPath: json)
    }
  }

  private func bench() throws -> ClusterBench {
    if let binary, !FileManager.default.isExecutableFile(atPath: binary) {
      throw ValidationError("--binary: \(binary) is not an executable file; check the path")
    }
    guard (1...1_000_000).contains(memoryPods) else {
      throw ValidationError("--memory-pods must be 1 to 1000000")
    }
    var bench = ClusterBench(
      binary: binary ?? BenchCommand.Run.binary,
      directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
    ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
    bench.scenarios = try Self.scenarios(scenarios, of: "--scenarios")
    guard !bench.scenarios.isEmpty else { throw ValidationError("--scenarios names no scenario") }
    bench.upstreamScenarios = try Self.scenarios(upstream, of: "--upstream")
    let counts = try Self.numbers(nodes, of: "--nodes", maximum: 10_000)
    guard counts.count == 3 else {
      throw ValidationError("--nodes takes three numbers, such as 100,1000,5000")
    }
    bench.nodes = (counts[0], counts[1], counts[2])
    bench.envelopePods = try Self.numbers(envelopePods, of: "--envelope-pods", maximum: 1_000_000)
    bench.memoryPods = memoryPods
    bench.services = try Self.numbers(services, of: "--services", maximum: 25_000)
    guard let plain = BenchWorkload(parsing: workload),
      let constrained = BenchWorkload(parsing: constrainedWorkload)
    else {
      throw ValidationError(
        "--workload and --constrained-workload take DEPLOYMENTSxREPLICAS, such as 100x50")
    }
    if bench.scenarios.contains(.antiAffinity), constrained.replicas > bench.nodes.medium {
      throw ValidationError(
        "anti-affinity needs a node per replica; raise --nodes or lower --constrained-workload")
    }
    (bench.workload, bench.constrainedWorkload) = (plain, constrained)
    return bench
  }

  private static func scenarios(_ text: String, of option: String) throws
    -> Set<ClusterBench.Scenario>
  {
    let all = ClusterBench.Scenario.allCases
    if text == "all" { return Set(all) }
    return Set(
      try text.split(separator: ",").map { name in
        guard let scenario = ClusterBench.Scenario(rawValue: String(name)) else {
          throw ValidationError(
            "\(option): unknown scenario '\(name)'; choose from "
              + all.map(\.rawValue).joined(separator: ", "))
        }
        return scenario
      })
  }

  private static func numbers(_ text: String, of option: String, maximum: Int) throws -> [Int] {
    try text.split(separator: ",", omittingEmptySubsequences: false).map { part in
      guard let number = Int(part), (1...maximum).contains(number) else {
        throw ValidationError("\(option) takes comma-separated numbers from 1 to \(maximum)")
      }
      return number
    }
  }
}

/// The process that `bench cluster` starts in a network namespace for the proxy scenario.
struct BenchServiceProxyCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "service-proxy", shouldDisplay: false)

  @Argument var services: Int

  func run() async throws {
    guard (1...25_000).contains(services) else {
      throw ValidationError("the number of Services must be 1 to 25000")
    }
    print(try await ServiceProxyBench.measure(services: services).json.text)
  }
}
