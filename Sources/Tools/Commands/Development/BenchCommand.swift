import ArgumentParser
import ChildProcesses
import ClusterConfiguration
import ClusterTools
import DevelopmentTools
import Foundation
import JSONDocument
import KubernetesClient
import LogTools

struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract:
      "Benchmark the store, the API and failover on temporary servers.",
    shouldDisplay: false,
    subcommands: [
      Run.self, BenchWritesCommand.self,
      BenchClusterCommand.self, BenchServiceProxyCommand.self, BenchTakeoverCommand.self,
      BenchGrowthCommand.self, BenchLogCommand.self, BenchEnvtestCommand.self,
      BenchImportCommand.self, BenchIdleCommand.self, BenchRecordCommand.self,
      BenchPlanCommand.self, BenchNodesCommand.self, BenchResumeCommand.self, BenchPodsCommand.self,
      BenchSlowCommand.self, BenchRecoveryCommand.self, StoreReplica.self,
    ], defaultSubcommand: Run.self)

  func validate() {
    guard !ExecutableBuild.current.isOptimized else { return }
    LogOutput.note("warning: this build is unoptimized; tools/bench measures an optimized one")
  }

  enum Part: String, ExpressibleByArgument, CaseIterable { case store, api, all }
  enum Servers: String, ExpressibleByArgument, CaseIterable { case one, three, both }

  struct Run: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "run", abstract: "Run the selected benchmarks.")

    @Argument(help: "Benchmark suite to run.")
    var part: Part = .all
    @Option(help: "Number of pods to create.")
    var pods = 5_000
    @Option(help: "Number of leader failovers to measure.")
    var failovers = 10
    @Option(help: "Duration of each store benchmark and each timed API read, in seconds.")
    var seconds = 5
    @Option(help: "Cluster size for the API benchmarks.")
    var servers: Servers = .both
    @Option(help: "Number of connections shared by the 32 API clients.")
    var connections = 32
    @Option(help: "Number of stored objects for the startup benchmark; 0 skips it.")
    var objects = 100_000
    @Option(help: "Number of concurrent informers that list and watch pods; 0 skips them.")
    var informers = 0
    @Option(help: "Number of pods that each informer lists.")
    var informedPods = 20_000
    @Option(
      help: """
        Comma-separated writer counts for the store write benchmark.
        """)
    var writers = "1,64,1024"
    @Option(
      help: "Comma-separated store benchmarks to run: writes,reads,watches,idle,history.")
    var only: String?
    @Flag(
      help: """
        Also measure replica restarts with a history of 1,000,000 events. Takes minutes and 3 GB \
        of disk.
        """)
    var history = false
    @Option(help: "Also write the results to this file, as JSON.")
    var json: String?
    @Option(help: "Compare with the results in this file, written by an earlier --json run.")
    var compare: String?
    @Flag(
      help: """
        Also benchmark a three-member etcd cluster in the store suite, and one server on etcd in \
        the API suite (Debian: etcd-server).
        """)
    var etcd = false
    @Flag(
      help: """
        Also benchmark kube-apiserver and one server, each on a single etcd member. Both programs \
        must be in PATH.
        """)
    var kubeApiserver = false
    @Flag(help: "In the API suite, only create pods and read them, on one server with its own store.")
    var readsOnly: Bool = false
    @Flag(help: "In the API suite, accept gzip only where a result's name says so.")
    var disableCompression: Bool = false
    @Flag(help: "In the API suite, use protobuf only where a result's name says so.")
    var disableProtobuf: Bool = false

    private var apiOptions: APIBench.Options {
      var options = APIBench.Options()
      options.readsOnly = readsOnly
      options.seconds = Double(seconds)
      options.encoding = ClientEncoding(
        usesProtobuf: !disableProtobuf, acceptsGzip: !disableCompression)
      return options
    }

    func validate() throws {
      guard (1...1_000_000).contains(pods), (0...1_000).contains(failovers),
        (1...600).contains(seconds), (1...1_000).contains(connections),
        (0...10_000_000).contains(objects), (0...10_000).contains(informers),
        (1...1_000_000).contains(informedPods)
      else {
        throw ValidationError(
          "--pods and --informed-pods must be 1 to 1000000, --failovers 0 to 1000, --seconds 1 to 600, "
            + "--connections 1 to 1000, --objects 0 to 10000000, --informers 0 to 10000")
      }
      guard !readsOnly || servers != .three && informers == 0 else {
        throw ValidationError("--reads-only cannot be combined with --servers three or --informers")
      }
      _ = try numbersOfWriters()
      _ = try storeParts()
    }

    private func numbersOfWriters() throws -> [Int] {
      try writers.split(separator: ",").map { text in
        guard let number = Int(text), (1...10_000).contains(number) else {
          throw ValidationError("--writers must be a comma-separated list of numbers from 1 to 10000")
        }
        return number
      }
    }

    private func storeParts() throws -> Set<StoreBench.Part> {
      var parts: Set<StoreBench.Part> = [.writes, .reads, .watches, .idle]
      if let only {
        parts = Set(
          try only.split(separator: ",").map { text in
            guard let part = StoreBench.Part(rawValue: String(text)) else {
              throw ValidationError(
                "--only takes \(StoreBench.Part.allCases.map(\.rawValue).joined(separator: ", ")), "
                  + "separated by commas")
            }
            return part
          })
      }
      if history { parts.insert(.history) }
      return parts
    }

    func run() async throws { try await Signals.unlessStopped { try await measure() } }

    private func measure() async throws {
      let earlier = try compare.map(Self.report)
      let home = FileManager.default.temporaryDirectory
        .appendingPathComponent("taffrail-bench-\(getpid())").path
      try FileManager.default.createDirectory(atPath: home, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: home) }
      setenv("TAFFRAIL_HOME", home + "/cluster", 1)
      let file = home + "/cluster.conf"
      try Self.configurationText.write(toFile: file, atomically: true, encoding: .utf8)
      let configuration = try ClusterConfiguration.load(path: file)
      let clusterHome = TaffrailHome.resolve(configuration)
      var report = BenchReport()
      @Sendable func progress(_ text: String) {
        FileHandle.standardError.write(Data("  \(text)\n".utf8))
      }
      if part != .api {
        var bench = StoreBench(
          binary: Self.binary, configuration: configuration, home: clusterHome,
          seconds: Double(seconds))
        bench.writers = try numbersOfWriters()
        bench.parts = try storeParts()
        try await bench.run(into: &report, progress: progress)
      }
      if part != .api, etcd {
        try await EtcdBench(folder: home + "/etcd", seconds: Double(seconds)).run(
          into: &report, progress: progress)
      }
      if part != .store, servers != .three {
        var bench = StandaloneBench(
          binary: Self.binary, folder: home, pods: pods, connections: connections,
          objects: readsOnly ? 0 : objects, informers: informers, informedPods: informedPods)
        bench.options = apiOptions
        try await bench.run(into: &report, progress: { progress($0) })
      }
      if part != .store, !readsOnly, etcd || kubeApiserver {
        var bench = ServerOnEtcdBench(
          binary: Self.binary, directory: home + "/on-etcd", pods: pods, connections: connections)
        bench.options = apiOptions
        try await bench.run(into: &report, progress: { progress($0) })
      }
      if part != .store, kubeApiserver {
        var bench = KubeAPIServerBench(
          folder: home + "/kube-apiserver", pods: pods, connections: connections)
        bench.options = apiOptions
        try await bench.run(into: &report, progress: { progress($0) })
      }
      if part != .store, !readsOnly, servers != .one {
        defer { try? Self.command("down", "--wipe", "--config", file) }
        try Self.command("up", "--config", file)
        let clients = try ClusterClients(
          configuration: configuration, home: clusterHome, userAgent: "taffrail-bench")
        defer { clients.shutDown() }
        var bench = try APIBench(
          part: "three servers", kubeconfig: KubeConfiguration.load(path: clusterHome.kubeconfig),
          servers: configuration.servers.map { ($0.apiAddress.host, $0.apiAddress.port) },
          processes: await clients.status().replicas.compactMap { $0.pid.map { [Int32($0)] } },
          pods: pods, connections: connections)
        bench.options = apiOptions
        try await bench.run(into: &report, progress: { progress($0) })
        try await FailoverBench(clients: clients, failovers: failovers).run(
          into: &report, progress: { progress($0) })
      }
      try Task.checkCancellation()
      let table = report.table(comparedWith: earlier)
      print(ColumnText.render(header: table.header, rows: table.rows))
      let targets = APIBench.targets(in: report)
      if !targets.isEmpty {
        print("\n" + ColumnText.render(header: BenchTarget.header, rows: targets.map(\.cells)))
      }
      if let json {
        try (report.json.text + "\n").write(toFile: json, atomically: true, encoding: .utf8)
      }
    }

    private static func report(_ path: String) throws -> BenchReport {
      guard let bytes = FileManager.default.contents(atPath: path) else {
        throw LogToolError("cannot read \(path); check the path given to --compare")
      }
      guard let json = try? JSONValue(parsing: Array(bytes)), let report = BenchReport(json: json)
      else { throw LogToolError("\(path) is not a benchmark results file; write one with --json") }
      return report
    }

    static var binary: String {
      (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
        ?? CommandLine.arguments[0]
    }

    static func command(_ arguments: String...) throws {
      let process = try ChildProcess.start(
        [binary] + arguments, .init(input: .inherited, output: .descriptor(2)))
      guard process.wait() == .exited(0) else {
        throw LogToolError("taffrail \(arguments.joined(separator: " ")) failed")
      }
    }

    /// Three servers without nodes, on ports that a cluster beside it would not use.
    static let configurationText = """
      name: bench
      servers:
        - {id: 1, peerAddress: "127.0.0.1:27101", apiAddress: "127.0.0.1:27441"}
        - {id: 2, peerAddress: "127.0.0.1:27102", apiAddress: "127.0.0.1:27442"}
        - {id: 3, peerAddress: "127.0.0.1:27103", apiAddress: "127.0.0.1:27443"}
      endpointAddress: 127.0.0.1:26443
      podRange: 10.246.0.0/16
      serviceRange: 10.98.0.0/16
      nodeNetwork: 172.29.68.0/24
      nodes: []
      controllers: none

      """
  }

  /// One of the two replicas beside the one that the measurement itself runs.
  struct StoreReplica: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "store-replica", shouldDisplay: false)

    @OptionGroup var options: ConfigurationOptions
    @Option var id: Int

    func run() async throws {
      let (configuration, home) = try options.load()
      try await StoreBench.runFollower(configuration: configuration, home: home, id: id)
    }
  }
}
