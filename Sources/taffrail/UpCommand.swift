import ArgumentParser
import ClusterConfiguration
import LocalCluster

struct UpCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "up",
    abstract: "Start the cluster described in cluster.conf on this machine.",
    discussion: """
      Generates keys and certificates, starts the servers, the API endpoint and the nodes under a \
      supervisor, and waits until the API and the nodes are ready. Safe to run repeatedly. \
      `tools/up` also installs missing dependencies and builds Taffrail.
      """)

  @OptionGroup var options: ConfigurationOptions
  @Option(help: "Directory of image archives (*.tar) to import on every node.")
  var images: String?

  func run() async throws {
    let (configuration, home) = try options.load()
    let progress = ProgressReport()
    try await ClusterStart(configuration: configuration, home: home, progress: progress)
      .run(images: images)
    progress.note(
      """

      The cluster \(configuration.name) is ready. Next:

        export KUBECONFIG=\(home.kubeconfig)
        kubectl get nodes -o wide
        \(ClusterPlan.ownExecutable()) cluster status
        tools/down            stops it; tools/down --wipe also removes \(home.path)
      """)
  }
}
