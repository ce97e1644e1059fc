import ArgumentParser
import ClusterConfiguration
import ContainerRuntime
import Foundation
import HostAgent
import LocalCluster
import Supervision

struct ImagesCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "images", abstract: "Import or list images, or write the built-in ones.",
    subcommands: [Load.self, List.self, Write.self], defaultSubcommand: Write.self)

  struct Load: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      commandName: "load",
      abstract: "Import an image archive on all nodes of the local cluster, or on this host.",
      discussion: """
        Accepts the output of `docker save` and OCI archives, also compressed with gzip. Prints \
        the images of each node, and fails unless every node imported them.
        """)

    @Argument(help: "Image archive, or - for standard input.") var file: String
    @OptionGroup var options: ConfigurationOptions

    func run() async throws {
      let (runtimes, home) = try ImagesCommand.target(options)
      try await ImageLoad(runtimes: runtimes, scratchDirectory: home.path).run(source: file)
    }
  }

  struct List: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      commandName: "list",
      abstract: "List the images on all nodes of the local cluster, or on this host.")

    @OptionGroup var options: ConfigurationOptions

    func run() async throws {
      for runtime in try ImagesCommand.target(options).0 {
        for name in try await runtime.imageNames() { print("\(runtime.node): \(name)") }
      }
    }
  }

  /// The local cluster comes first, unless `TAFFRAIL_HOME` names a host.
  private static func target(_ options: ConfigurationOptions) throws -> (
    [NodeRuntime], TaffrailHome
  ) {
    try options.checkLocalDirectories()
    let namesHost = FileManager.default.fileExists(atPath: BuiltInConfiguration.home().hostFile)
    if options.config != nil || options.existingPath != nil && !namesHost {
      let home = try options.describe().home
      return (try ClusterPlan.runningRuntimes(home: home), home)
    }
    let home = TaffrailHome.host()
    guard let host = try HostConfiguration.load(home: home) else {
      throw OperationError(
        "found no local cluster and no host in \(home.path); run this command as root where "
          + "`taffrail up`, `init` or `join` ran, or pass --config")
    }
    guard host.runsNode else {
      throw OperationError("this host runs no node; run this command on a host that runs pods")
    }
    return ([try host.runtime(in: home)], home)
  }

  struct Write: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      commandName: "write",
      abstract: "Write the built-in pause and busybox images as OCI archives.",
      discussion: """
        Taffrail's own nodes import them automatically. Use the archives for other container \
        runtimes or a registry. Existing files are kept, unless they hold these images for \
        another architecture.
        """)

    @Argument(help: "Directory for pause.tar and busybox.tar.") var directory: String

    func validate() throws { try SubcommandWords.reject(directory, of: ImagesCommand.self) }

    func run() async throws {
      for warning in try await BuiltInImages.write(to: directory) { print(warning) }
    }
  }
}
