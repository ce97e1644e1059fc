import ArgumentParser
import ContainerRuntime
import DevelopmentTools

/// `taffrail bench pods`.
struct BenchPodsCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "pods",
    abstract: "Compare starting and deleting pods on a real node with ten times as many.",
    discussion: """
      Unlike the other benchmarks, it uses an existing cluster, in a namespace that it creates and \
      deletes. \(ClusterTarget.discussion)
      """)

  @OptionGroup var cluster: ClusterTarget
  @Option(help: "The node. Its maxPods must allow ten times --pods.")
  var node: String
  @Option(help: "Number of pods in the smaller run.")
  var pods: Int = 20
  @Option(help: "The pods' image; it must exit on SIGTERM.")
  var image: String = NodeRuntime.sandboxImage
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (1...100).contains(pods) else { throw ValidationError("--pods must be 1 to 100") }
  }

  func run() async throws {
    let clients = try await cluster.connect(userAgent: "taffrail-bench")
    defer { clients.shutDown() }
    let bench = PodBench(client: clients.endpoint, node: node, image: image, pods: pods)
    try await Signals.unlessStopped { [json] in
      let (report, targets) = try await bench.run()
      try report.publish(targets: targets, jsonPath: json)
    }
  }
}
