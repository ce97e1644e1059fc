import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import ClusterTools
import ControlPlane
import Foundation
import KubernetesClient
import LogTools
import RecordedLog

/// A history that is ready for queries.
struct OpenedLog: Sendable {
  var source: any LogSource
  /// Set if the source is a data directory.
  var directory: DirectoryHistory?
  /// The credentials for the cluster's API; nil with `--data`.
  var kubeconfig: KubeConfiguration?
  /// The only namespace whose history the caller may query; nil if there is no such limit.
  var restrictedNamespace: String?

  var contextNamespace: String { kubeconfig?.namespace ?? restrictedNamespace ?? "default" }

  /// The same history with the Secret values that the caller may read.
  var secretSource: (any LogSource)? {
    if let directory { return directory.source(showsSecrets: true) }
    if let recording = source.recording { return recording.showingSecrets }
    return (source as? RemoteLogSource)?.showingSecrets
  }
}

/// The flags that select the history of a log command.
struct LogOptions: ParsableArguments {
  @OptionGroup var cluster: ClusterTarget
  @Option(name: .long, help: "A recording, or a server's data directory. Its writer need not run.")
  var data: String?

  /// Set if `--data` names a recording.
  var recording: RecordingFiles? {
    data.map(RecordingFiles.init).flatMap { $0.exists ? $0 : nil }
  }

  func validate() throws {
    if let data { try ReadDenial.check(data: data) }
    guard data == nil || !cluster.namesKubeconfig || recording != nil else {
      throw ValidationError(
        "--data cannot be combined with --kubeconfig or --context, unless it is a recording")
    }
  }

  /// Opens the history. For a running cluster it includes every write committed before the call.
  ///
  /// - Parameter namespace: The scope for a caller without cluster-wide permission; by default
  ///   the context's namespace.
  func open(showsSecrets: Bool = false, namespace: String? = nil) async throws -> OpenedLog {
    if let recording {
      let source = try await Recording.open(recording, showsSecrets: showsSecrets)
      for line in try await source.notices() { LogOutput.note(TerminalText.escaped(line)) }
      return OpenedLog(source: source, restrictedNamespace: source.restrictedNamespace)
    }
    if let data {
      guard FileManager.default.fileExists(atPath: data) else {
        throw LogToolError(
          "\(data) does not exist; --data takes the directory of `taffrail record`, or a server's")
      }
      guard try EtcdDirectory.record(in: data) == nil else {
        throw LogToolError(
          "\(data) has no history, because its server runs on etcd; start a server and pass its "
            + "kubeconfig instead of --data")
      }
      let history = try await DirectoryHistory.open(furthestOf: [data])
      return OpenedLog(source: history.source(showsSecrets: showsSecrets), directory: history)
    }
    let kubeconfig: KubeConfiguration
    switch try Self.resolve(cluster) {
    case .remote(let remote): kubeconfig = remote
    case .local(let configuration, let home):
      let local = try? KubeConfiguration.load(paths: [home.kubeconfig])
      // A cluster on an external store has a kubeconfig but no replica.
      guard let local, !Self.hasReplica(configuration, home) else {
        let history = try await Self.open(configuration, home)
        return OpenedLog(
          source: history.source(showsSecrets: showsSecrets), directory: history, kubeconfig: local)
      }
      // The endpoint does not run if the servers were started by hand.
      let clients = try ClusterClients(
        configuration: configuration, home: home, userAgent: "taffrail-log")
      defer { clients.shutDown() }
      let address = await clients.status().leader.flatMap { HostPort($0.address) }
      kubeconfig = address.map(local.connecting) ?? local
    }
    return try await Self.connect(kubeconfig, showsSecrets: showsSecrets, namespace: namespace)
  }

  /// Opens the history API of a running cluster.
  static func connect(_ kubeconfig: KubeConfiguration, showsSecrets: Bool, namespace: String?)
    async throws -> OpenedLog
  {
    let source = try await RemoteLogSource.connect(
      try HTTPSClient(
        configuration: kubeconfig,
        options: .init(userAgent: "taffrail-log", requestTimeoutSeconds: 60), rules: .clientGo()),
      namespace: namespace ?? kubeconfig.namespace, showsSecrets: showsSecrets)
    return OpenedLog(
      source: source, kubeconfig: kubeconfig, restrictedNamespace: source.restrictedNamespace)
  }

  /// As `ClusterTarget.resolve`, except that `KUBECONFIG` takes precedence over `./cluster.conf`
  /// unless it is that cluster's own kubeconfig.
  static func resolve(_ cluster: ClusterTarget) throws -> ClusterTarget.Resolved {
    guard cluster.options.config == nil, !cluster.namesKubeconfig, !KubectlPlugin.isRunning else {
      return try cluster.resolve()
    }
    let local = try? cluster.options.loadLocal()
    let listed = ClusterTarget.listedKubeconfigs
    if let (configuration, home) = local,
      listed.isEmpty ? home.exists : listed == [home.kubeconfig]
    {
      return try ClusterTarget.resolve(local: configuration, home)
    }
    try ReadDenial.check(listed)
    return listed.isEmpty ? try cluster.resolve() : .remote(try .load(paths: listed))
  }

  /// The data directories on this machine.
  func directories() throws -> [String] {
    if let data { return [data] }
    let (configuration, home) = try cluster.options.loadLocal()
    return Self.localServers(configuration, home).map(home.serverFolder)
  }

  private static func localServers(_ configuration: any ClusterDescription, _ home: TaffrailHome)
    -> [Int]
  {
    configuration.localServerIDs.filter {
      FileManager.default.fileExists(atPath: home.serverFolder($0))
    }
  }

  static func hasReplica(_ configuration: any ClusterDescription, _ home: TaffrailHome)
    -> Bool
  {
    localServers(configuration, home).contains {
      FileManager.default.fileExists(atPath: home.serverFolder($0) + "/log")
    }
  }

  /// Opens the most advanced replica on this machine.
  static func open(_ configuration: any ClusterDescription, _ home: TaffrailHome) async throws
    -> DirectoryHistory
  {
    let local = localServers(configuration, home)
    guard !local.isEmpty else {
      throw LogToolError(
        "no server data directory in \(home.path); start the cluster with `taffrail up`, or"
          + " name a directory with --data")
    }
    let running = await runningServers(configuration, home)
    let furthest = running.filter { local.contains($0.id) }.max { $0.revision < $1.revision }
    guard let furthest, furthest.revision > 0 else {
      return try await DirectoryHistory.open(furthestOf: local.map(home.serverFolder))
    }
    return try await DirectoryHistory.live(
      directory: home.serverFolder(furthest.id), revision: running.map(\.revision).max() ?? 0,
      timeout: .seconds(3))
  }

  /// Returns the revision of each server that responds.
  static func runningServers(_ configuration: any ClusterDescription, _ home: TaffrailHome) async
    -> [(revision: UInt64, id: Int)]
  {
    let clients = try? ClusterClients(
      configuration: configuration, home: home, userAgent: "taffrail-log")
    let status = await clients?.status()
    clients?.shutDown()
    return (status?.replicas ?? []).compactMap { replica in
      replica.answer?.revision.map { (revision: UInt64(clamping: $0), id: replica.id) }
    }
  }
}

/// The flag that turns off the redaction of Secrets.
struct RedactionOptions: ParsableArguments {
  @Flag(help: "Print Secret values instead of redacting them.")
  var showSecrets: Bool = false

  /// Explains on standard error why requested values are still redacted.
  func report(isRedacted: Bool) {
    guard showSecrets, isRedacted else { return }
    LogOutput.note(
      "Secret values stay redacted: they need the ClusterRole taffrail:history-secret-reader and "
        + "permission to get and list those Secrets, or a recording made with --secret-values")
  }
}

/// kubectl's `-n` and `-A`.
struct NamespaceOptions: ParsableArguments {
  @Option(name: .shortAndLong, help: "The namespace (default: the context's).")
  var namespace: String?
  @Flag(name: [.customShort("A"), .long], help: "All namespaces.")
  var allNamespaces: Bool = false

  func validate() throws {
    if let namespace, namespace.isEmpty || namespace.contains("/") {
      throw ValidationError("\"\(namespace)\" is not the name of a namespace")
    }
  }

  /// The namespace as kubectl chooses it; nil for all that the caller may query.
  func selected(in log: OpenedLog) -> String? {
    guard allNamespaces else { return namespace ?? log.contextNamespace }
    if let only = log.restrictedNamespace, log.source.recording == nil {
      LogOutput.note("You may not read the history of all namespaces; showing namespace \(only).")
    }
    return log.restrictedNamespace
  }
}

enum EventFormat: String, ExpressibleByArgument, CaseIterable { case text, wide, json }

/// Terminal output of the log commands.
enum LogOutput {
  /// Writes a line to standard error.
  static func note(_ text: String) {
    fflush(nil)
    // A closed terminal or a full disk must not end a long-running command.
    try? FileHandle.standardError.write(contentsOf: Data((text + "\n").utf8))
  }

  /// Reports a usage error that is found only after the history is open.
  static func usageError(_ message: String) -> ExitCode {
    note("Error: \(TerminalText.escaped(message))")
    return .validationFailure
  }

  /// Reports an unknown resource or a malformed object name as a usage error.
  static func checkingNames<Value>(_ body: () async throws -> Value) async throws -> Value {
    do { return try await body() } catch let error as ResourceNames.Unknown {
      throw usageError(error.description)
    }
  }
}
