import ArgumentParser
import LogTools
import Logging
import PastCluster

extension LogCommand {
  struct Serve: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Serve a past state as a read-only Kubernetes API on loopback.",
      discussion: """
        Prints the path of a private kubeconfig for kubectl, helm or any other client, and serves \
        until it is interrupted. The state comes from the cluster (only what you may list), a data \
        directory or a backup.
        """)

    @OptionGroup var source: StateOptions
    @Option(name: .shortAndLong, help: "Serve only this namespace (default: all).")
    var namespace: String?
    @OptionGroup var serving: ServingOptions

    func validate() throws {
      if let namespace { try LogCommand.validate(namespace: namespace) }
    }

    func run() async throws {
      let (state, contextNamespace) = try await source.load(
        namespace: namespace, showsSecrets: serving.showSecrets, needsHistory: true)
      for note in state.notes { LogOutput.note(TerminalText.escaped(note)) }
      var logger = Logger(label: "taffrail.log.serve")
      logger.logLevel = .error
      let stop = await ServingOptions.stopSignal()
      let server = try await PastServer.start(
        state, namespace: namespace ?? contextNamespace,
        redactionAdvice: serving.redactionAdvice(command: "log serve"), logger: logger)
      LogOutput.note(
        "Serving \(state.objectCount) objects of revision \(state.revision), read-only, at "
          + "\(server.url). Press Ctrl-C to stop.")
      ServingOptions.printExport(of: server.kubeconfig)
      await stop.value
      await server.stop()
    }
  }
}
