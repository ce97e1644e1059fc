import ArgumentParser
import ClusterFork
import LogTools
import Logging

struct ForkCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "fork",
    abstract: "Serve a private, writable copy of the cluster on loopback.",
    discussion: """
      Prints the path of a private kubeconfig, and serves until it is interrupted. The copy runs \
      the real controllers and scheduler and simulates the nodes. It never writes to the cluster, \
      calls no webhook or operator and starts no container. Its state comes from any Kubernetes \
      cluster (only what you may list), a data directory or a backup, and is discarded on exit.
      """)

  @OptionGroup var source: StateOptions
  @Option(
    name: .shortAndLong, help: "The default namespace of the fork (default: the context's).")
  var namespace: String?
  @OptionGroup var serving: ServingOptions

  func validate() throws {
    if let namespace { try LogCommand.validate(namespace: namespace) }
  }

  func run() async throws {
    let (state, contextNamespace) = try await source.load(
      namespace: nil, showsSecrets: serving.showSecrets, scope: namespace)
    for note in state.notes { LogOutput.note(TerminalText.escaped(note)) }
    var logger = Logger(label: "taffrail.fork")
    logger.logLevel = .error
    let stop = await ServingOptions.stopSignal()
    let fork = try await Fork.start(
      state,
      options: ForkOptions(
        namespace: namespace ?? contextNamespace,
        redactionAdvice: serving.redactionAdvice(command: "fork")), logger: logger)
    let initialGaps = fork.generalGaps
    report(initialGaps)
    LogOutput.note(
      "Serving a fork of revision \(state.revision) with \(state.objectCount) objects at "
        + "\(fork.url). Press Ctrl-C to discard it.")
    ServingOptions.printExport(of: fork.kubeconfig)
    await stop.value
    await fork.stop()
    report(fork.outcome().notSimulated.filter { !initialGaps.contains($0) })
  }

  private func report(_ gaps: [String]) {
    guard !gaps.isEmpty else { return }
    LogOutput.note("Not simulated:")
    for gap in gaps { LogOutput.note("  \(TerminalText.escaped(gap))") }
  }
}
