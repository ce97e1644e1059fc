import ArgumentParser
import ClusterReader
import Foundation
import KubernetesClient
import KubernetesCore
import LogTools
import PastCluster
import RecordedLog

/// The flags that select the state that `log serve`, `fork` and `plan` load.
struct StateOptions: ParsableArguments {
  @OptionGroup var log: LogOptions
  @Option(help: "The revision or time of the state (default: the newest).")
  var at: String?
  @Option(help: ArgumentHelp("Read this backup instead of a cluster.", valueName: "file"))
  var backup: String?
  @OptionGroup var passphrase: PassphraseOptions

  func validate() throws {
    if let at { try Position.validate(at) }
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

  /// - Parameters:
  ///   - namespace: Limits the state to one namespace.
  ///   - scope: The namespace to load if the caller may not read the whole cluster; by default
  ///     the context's.
  ///   - needsHistory: Rejects a cluster that does not run Taffrail, instead of listing it.
  ///   - server: Reads through this API server, whatever the flags select.
  ///   - amend: Gets a state that has a history, with that history and the context's namespace.
  func load(
    namespace: String?, showsSecrets: Bool, scope: String? = nil, needsHistory: Bool = false,
    through server: KubeConfiguration? = nil,
    amend: (inout PastState, any LogSource, String) async throws -> Void = { _, _, _ in }
  ) async throws -> (state: PastState, contextNamespace: String) {
    if let backup {
      try ReadDenial.check([backup])
      var isDirectory: ObjCBool = false
      if FileManager.default.fileExists(atPath: backup, isDirectory: &isDirectory),
        isDirectory.boolValue
      {
        throw ValidationError("\(backup) is a directory; name a backup file, or use --data")
      }
      let position = try at.map(Position.parse) ?? .latest
      var state = try PastState(
        backup: backup, at: position, namespace: namespace, passphrase: try passphrase.read(),
        showsSecrets: showsSecrets)
      if case .time(let time) = position {
        LogOutput.note("At \(TimeExpression.text(time)) the revision was \(state.revision).")
        state.time = Timestamp(milliseconds: Int64(clamping: time))
      }
      return (state, "default")
    }
    let opened: OpenedLog
    do {
      opened =
        if let server {
          try await LogOptions.connect(
            server, showsSecrets: showsSecrets, namespace: namespace ?? scope)
        } else {
          try await log.open(showsSecrets: showsSecrets, namespace: namespace ?? scope)
        }
    } catch let error as NoHistoryError where at == nil && !needsHistory {
      return try await Self.list(error.configuration, scope: scope, showsSecrets: showsSecrets)
    }
    let moment =
      if let at {
        try await Position.resolve(at, in: opened.source)
      } else {
        try await opened.source.moment(.latest)
      }
    var state = try await PastState(
      reading: opened.source, at: moment.revision, namespace: namespace,
      scope: scope ?? opened.contextNamespace)
    if let at {
      state.time = moment.time
      if case .time(let time) = try Position.parse(at) {
        state.isStale = (state.gaps ?? []).contains {
          $0.resource == nil && $0.from < time && time < $0.to ?? .max
        }
      }
    } else if let gap = opened.source.recording?.interruption {
      state.isStale = true
      state.time = Timestamp(milliseconds: Int64(clamping: gap.from))
    }
    if at == nil, let kubeconfig = opened.kubeconfig {
      await Self.addNamespace(namespace ?? scope ?? opened.contextNamespace, to: &state, kubeconfig)
    }
    try await amend(&state, opened.source, opened.contextNamespace)
    return (state, opened.contextNamespace)
  }

  /// Reads the present of a running cluster, with the Secret values that the caller may read.
  static func present(of kubeconfig: KubeConfiguration, scope: String?) async throws -> PastState {
    try await parse([]).load(namespace: nil, showsSecrets: true, scope: scope, through: kubeconfig)
      .state
  }

  private static func list(_ kubeconfig: KubeConfiguration, scope: String?, showsSecrets: Bool)
    async throws -> (state: PastState, contextNamespace: String)
  {
    let namespace = kubeconfig.namespace
    let client = try HTTPSClient(
      configuration: kubeconfig, options: ClusterReader.clientOptions(userAgent: "taffrail-read"),
      rules: .clientGo())
    defer { client.shutDown() }
    let cluster = try await ListProgress.read(client, scope: scope ?? namespace, keepsNewer: true)
    var state = PastState(cluster, showsSecrets: showsSecrets)
    LogOutput.note(
      TerminalText.escaped(
        "Read \(state.objectCount) objects from Kubernetes \(cluster.version) at "
          + "\(kubeconfig.server)."))
    await addNamespace(scope ?? namespace, to: &state, kubeconfig)
    return (state, namespace)
  }

  private static func addNamespace(
    _ name: String, to state: inout PastState, _ kubeconfig: KubeConfiguration
  ) async {
    await state.addNamespace(name) {
      let client = try? HTTPSClient(
        configuration: kubeconfig, options: .init(userAgent: "taffrail-log"), rules: .clientGo())
      defer { client?.shutDown() }
      return try? await client?.get(.namespaces, namespace: nil, name: name)
    }
  }
}
