import ArgumentParser
import ChildProcesses
import ClusterConfiguration
import ClusterTools
import Foundation
import HostAgent
import JSONDocument
import KubernetesClient
import LogTools

/// The flags that select the cluster of `cluster`, `secrets` and `backup`.
struct ClusterTarget: ParsableArguments {
  enum Resolved {
    case local(any ClusterDescription, TaffrailHome)
    case remote(KubeConfiguration)
  }

  /// For the help of the commands that take these flags.
  static let discussion: String = """
    Without --config, --kubeconfig or --context, the cluster is the first of: ./cluster.conf, \
    KUBECONFIG, the cluster of `taffrail up`, this server host's cluster, and ~/.kube/config.
    """

  @Option(help: ArgumentHelp("Path to a kubeconfig.", valueName: "file"))
  var kubeconfig: String?
  @Option(help: ArgumentHelp("Kubeconfig context (default: the current one).", valueName: "name"))
  var context: String?
  @OptionGroup var options: ConfigurationOptions

  /// Whether the user gave a kubeconfig flag.
  var namesKubeconfig: Bool { kubeconfig != nil || context != nil }

  func validate() throws {
    guard options.config == nil || !namesKubeconfig else {
      throw ValidationError("--config cannot be combined with --kubeconfig or --context")
    }
  }

  func resolve() throws -> Resolved {
    do { return try locate() } catch var denial as ReadDenial {
      denial.alternative = "pass a kubeconfig that you may read with --kubeconfig"
      throw denial
    }
  }

  /// The file that kubectl reads without `KUBECONFIG`.
  static var personalKubeconfig: String {
    (ProcessInfo.processInfo.environment["HOME"] ?? "") + "/.kube/config"
  }

  /// Reports, once for each process, a directory that was passed over for `~/.kube/config`. This is
  /// no error, because users of a host other than root reach its cluster that way.
  private static let skippedDirectoryNote: Void = {
    guard let denial = ReadDenial(TaffrailHome.host().hostFile) ?? ReadDenial("cluster.conf")
    else { return }
    LogOutput.note(
      TerminalText.escaped(
        "note: this user may not read \(denial.path), so the cluster is that of "
          + "\(personalKubeconfig); set KUBECONFIG to select it without this note"))
  }()

  private func locate() throws -> Resolved {
    let searches = !namesKubeconfig && !KubectlPlugin.isRunning && Self.listedKubeconfigs.isEmpty
    if searches { try options.checkSavedConfiguration() }
    let hints = ClusterLocation.Hints(
      config: options.config, kubeconfig: kubeconfig, context: context,
      environment: ProcessInfo.processInfo.environment, installed: options.installed,
      isKubectlPlugin: KubectlPlugin.isRunning)
    switch ClusterLocation(hints, exists: FileManager.default.fileExists(atPath:)) {
    case .configuration(let path):
      let (configuration, home) = try options.loadLocal(path: path)
      guard options.config == nil else { return .local(configuration, home) }
      return try Self.resolve(local: configuration, home)
    case .kubeconfig(let paths):
      try ReadDenial.check(paths)
      if searches { Self.skippedDirectoryNote }
      let kubeconfig = try KubeConfiguration.load(paths: paths, context: context)
      return .remote(kubeconfig.followingProxyVariables())
    case nil where context != nil:
      try ReadDenial.check([Self.personalKubeconfig])
      throw ClusterAccessError(
        "--context needs a kubeconfig: KUBECONFIG is not set and ~/.kube/config is missing; pass "
          + "--kubeconfig FILE")
    case nil:
      try options.checkLocalDirectories()
      try ReadDenial.check([Self.personalKubeconfig])
      throw ClusterAccessError(
        "no cluster found: cluster.conf is missing and KUBECONFIG is not set; pass --kubeconfig "
          + "FILE or --config FILE, or run this command as root on a server host")
    }
  }

  /// Loads the kubeconfig that kubectl would use, whatever Taffrail cluster is on this machine.
  static func load(kubeconfig: String?, context: String?) throws -> KubeConfiguration {
    let listed = listedKubeconfigs.isEmpty ? [personalKubeconfig] : listedKubeconfigs
    // A pod's user often may not read HOME, which must not hide the service account.
    if kubeconfig == nil { try ReadDenial.check(listedKubeconfigs) }
    if kubeconfig == nil, context == nil,
      !listed.contains(where: FileManager.default.fileExists(atPath:)), let pod = try inCluster()
    {
      return pod
    }
    let paths = kubeconfig.map { [$0] } ?? listed
    try ReadDenial.check(paths)
    return try KubeConfiguration.load(paths: paths, context: context).followingProxyVariables()
  }

  /// Returns the service account of the pod in which this process runs; nil outside a pod.
  private static func inCluster() throws -> KubeConfiguration? {
    let environment = ProcessInfo.processInfo.environment
    guard let host = environment["KUBERNETES_SERVICE_HOST"],
      let port = environment["KUBERNETES_SERVICE_PORT"].flatMap({ Int($0) })
    else { return nil }
    let directory = "/var/run/secrets/kubernetes.io/serviceaccount"
    let server = JSONValue.string("https://\(HostPort(host: host, port: port))")
    let file: JSONValue = [
      "clusters": [
        ["name": "a", "cluster": ["server": server, "certificate-authority": "ca.crt"]]
      ],
      "users": [["name": "a", "user": ["tokenFile": "token"]]],
      "contexts": [["name": "a", "context": ["cluster": "a", "user": "a"]]],
    ]
    var pod = try KubeConfiguration.parse(file.text, path: directory + "/account", context: "a")
    pod.namespace = try AtomicFile.read(directory + "/namespace") ?? pod.namespace
    return pod
  }

  /// The files in `KUBECONFIG`, as absolute paths.
  static var listedKubeconfigs: [String] {
    (ProcessInfo.processInfo.environment["KUBECONFIG"] ?? "").split(separator: ":")
      .map { URL(fileURLWithPath: String($0)).standardizedFileURL.path }
  }

  /// Selects a cluster on this machine, unless `KUBECONFIG` names its kubeconfig and the user has
  /// edited that to select another identity. Reading the data directory would bypass the edit.
  static func resolve(local configuration: any ClusterDescription, _ home: TaffrailHome) throws
    -> Resolved
  {
    // Its replica is outdated, and its server does not run.
    if let host = HostNotes(home: home), host.isHeld {
      throw ClusterAccessError(host.messages.joined())
    }
    guard listedKubeconfigs == [home.kubeconfig],
      FileManager.default.fileExists(atPath: home.kubeconfig)
    else { return .local(configuration, home) }
    let kubeconfig = try KubeConfiguration.load(path: home.kubeconfig)
    let administrator = configuration.pki(in: home).admin
    let key = try? AtomicFile.read(administrator.key)
    let hasOwnKey = key.map { Array($0.utf8) == kubeconfig.clientKey } ?? true
    return hasOwnKey && kubeconfig.usesOnlyClientCertificate
      ? .local(configuration, home) : .remote(kubeconfig)
  }

  func connect(userAgent: String = "taffrail-cluster") async throws -> ClusterClients {
    switch try resolve() {
    case .local(let configuration, let home):
      try ClusterClients(configuration: configuration, home: home, userAgent: userAgent)
    case .remote(let kubeconfig):
      try await ClusterClients(kubeconfig: kubeconfig, userAgent: userAgent)
    }
  }
}

extension ConfigurationOptions {
  /// The places where `taffrail up`, `init` and `join` leave a cluster's configuration.
  var installed: [ClusterLocation.Installed] {
    let paths = [existingPath, TaffrailHome.host().hostFile].compactMap { $0 }
    return paths.map { path in
      let home = TaffrailHome(path: URL(fileURLWithPath: path).deletingLastPathComponent().path)
      return ClusterLocation.Installed(configuration: path, kubeconfig: home.kubeconfig)
    }
  }

  /// Like `load`, but falls back to this server host, for commands that need a data directory.
  func loadLocal() throws -> (configuration: any ClusterDescription, home: TaffrailHome) {
    try checkLocalDirectories()
    let hostFile = TaffrailHome.host().hostFile
    let isHost = FileManager.default.fileExists(atPath: hostFile)
    guard let path = existingPath ?? (isHost ? hostFile : nil) else { return try describe() }
    return try loadLocal(path: path)
  }

  /// Loads `path`. A `cluster.conf` that merely lies in the working directory does not apply to a
  /// data directory that belongs to a host.
  func loadLocal(path: String) throws -> (configuration: any ClusterDescription, home: TaffrailHome)
  {
    try ReadDenial.check([path])
    var configuration = try ClusterConfiguration.describe(path: path)
    let home = try Self.readableHome(of: configuration)
    if config == nil, FileManager.default.fileExists(atPath: home.hostFile) {
      configuration = try HostFiles(home: home)
    }
    if configuration.localServerIDs.isEmpty {
      throw ClusterAccessError(
        "this host is a worker and has no replica; run this command on a server host")
    }
    return (configuration, home)
  }
}
