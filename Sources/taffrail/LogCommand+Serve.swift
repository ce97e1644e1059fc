import ArgumentParser
import Foundation
import LogTools
import Logging

extension LogCommand {
  struct Serve: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Serve a past state as a read-only Kubernetes API on loopback.",
      discussion: """
        Prints the path of a private kubeconfig for kubectl, helm or any other client, and serves \
        until it is interrupted. The state comes from the cluster (only what you may list), a data \
        directory or a backup.
        """)

    @OptionGroup var log: LogOptions
    @Option(help: "The revision or time to serve (default: the newest).")
    var at: String?
    @Option(help: ArgumentHelp("Read this backup instead of a cluster.", valueName: "file"))
    var backup: String?
    @OptionGroup var passphrase: PassphraseOptions
    @Option(name: .shortAndLong, help: "Serve only this namespace (default: all).")
    var namespace: String?
    @Flag(help: "Serve Secret values. helm needs them, because it stores releases in Secrets.")
    var showSecrets: Bool = false

    func validate() throws {
      if let at { try Position.validate(at) }
      if let namespace { try LogCommand.validate(namespace: namespace) }
      if backup == nil, passphrase.passphraseFile != nil {
        throw ValidationError("--passphrase-file needs --backup")
      }
      if backup != nil,
        log.data != nil || log.cluster.namesKubeconfig || log.cluster.options.config != nil
      {
        throw ValidationError(
          "--backup cannot be combined with --data, --config, --kubeconfig or --context")
      }
    }

    func run() async throws {
      let (state, contextNamespace) = try await load()
      for note in state.notes { LogOutput.note(TerminalText.escaped(note)) }
      var logger = Logger(label: "taffrail.log.serve")
      logger.logLevel = .error
      // Installed first, so that an early signal also removes the credentials.
      let stop = Task { await Signals.waitForStop() }
      // So does closing the terminal, unless nohup has set the signal to be ignored.
      if let ignored = signal(SIGHUP, { _ in kill(getpid(), SIGTERM) }) { signal(SIGHUP, ignored) }
      let server = try await PastServer.start(
        state, namespace: namespace ?? contextNamespace,
        redactionAdvice: showSecrets
          ? "reading them needs the ClusterRole taffrail:history-secret-reader and permission to "
            + "get and list those Secrets"
          : "restart `taffrail log serve` with --show-secrets", logger: logger)
      LogOutput.note(
        "Serving \(state.objectCount) objects of revision \(state.revision), read-only, at "
          + "\(server.url). Press Ctrl-C to stop.")
      let isPlain = server.kubeconfig.allSatisfy {
        $0.isLetter || $0.isNumber || "/-_.".contains($0)
      }
      let quoted = "'\(server.kubeconfig.replacing("'", with: "'\\''"))'"
      print("export KUBECONFIG=\(isPlain ? server.kubeconfig : quoted)")
      fflush(nil)
      await stop.value
      await server.stop()
    }

    private func load() async throws -> (state: PastState, contextNamespace: String) {
      if let backup {
        var isDirectory: ObjCBool = false
        if FileManager.default.fileExists(atPath: backup, isDirectory: &isDirectory),
          isDirectory.boolValue
        {
          throw ValidationError("\(backup) is a directory; name a backup file, or use --data")
        }
        let position = try at.map(Position.parse) ?? .latest
        let state = try PastState(
          backup: backup, at: position, namespace: namespace, passphrase: try passphrase.read(),
          showsSecrets: showSecrets)
        if case .time(let time) = position {
          LogOutput.note("At \(TimeExpression.text(time)) the revision was \(state.revision).")
        }
        return (state, "default")
      }
      let opened = try await log.open(showsSecrets: showSecrets, namespace: namespace)
      let moment =
        if let at {
          try await Position.resolve(at, in: opened.source)
        } else {
          try await opened.source.moment(.latest)
        }
      let state = try await PastState(
        reading: opened.source, at: moment.revision,
        namespace: namespace ?? opened.restrictedNamespace)
      return (state, opened.contextNamespace)
    }
  }
}
