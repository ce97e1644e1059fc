import ArgumentParser
import ClusterConfiguration
import Foundation
import Supervision

/// Selects the configuration of a cluster on this machine.
struct ConfigurationOptions: ParsableArguments {
  private static let fileName: String = "cluster.conf"

  @Option(
    name: .long,
    help: """
      Path to the cluster configuration file. Defaults to cluster.conf in the working directory, \
      then to the built-in configuration that `taffrail up` saved in the data directory.
      """)
  var config: String?

  /// Whether neither `--config` nor the working directory provides a file.
  var usesBuiltInConfiguration: Bool {
    config == nil && !FileManager.default.fileExists(atPath: Self.fileName)
  }

  /// The file that `load()` reads, or nil if none was given or found.
  var existingPath: String? {
    guard usesBuiltInConfiguration else { return config ?? Self.fileName }
    let saved = BuiltInConfiguration.path(in: BuiltInConfiguration.home())
    return FileManager.default.fileExists(atPath: saved) ? saved : nil
  }

  /// Throws if the data directory that `TAFFRAIL_HOME` names, or that lies in the working
  /// directory, is unreadable, so that `existingPath` cannot see a saved configuration.
  func checkSavedConfiguration() throws {
    guard usesBuiltInConfiguration else { return }
    let home = BuiltInConfiguration.home()
    let isNamed = ProcessInfo.processInfo.environment["TAFFRAIL_HOME"]?.isEmpty == false
    var status = stat()
    guard isNamed || lstat((home.path as NSString).lastPathComponent, &status) == 0 else { return }
    try ReadDenial.check(home: home)
  }

  /// Throws if an unreadable directory may hide this machine's local cluster or host.
  func checkLocalDirectories() throws {
    try checkSavedConfiguration()
    guard existingPath == nil else { return }
    try ReadDenial.check(home: .host())
    guard !FileManager.default.fileExists(atPath: TaffrailHome.host().hostFile) else { return }
    try ReadDenial.check([Self.fileName])
  }

  private func readablePath() throws -> String {
    try checkSavedConfiguration()
    let path = existingPath ?? Self.fileName
    try ReadDenial.check([path])
    return path
  }

  /// Returns the data directory of `configuration`; throws if this user may not read it.
  static func readableHome(of configuration: any ClusterDescription) throws -> TaffrailHome {
    let home = TaffrailHome.resolve(configuration)
    try ReadDenial.check(home: home)
    return home
  }

  func load() throws -> (configuration: ClusterConfiguration, home: TaffrailHome) {
    let configuration = try ClusterConfiguration.load(path: readablePath())
    return (configuration, try Self.readableHome(of: configuration))
  }

  /// Like `load()`, but `--config` may also name the `host.json` of a host.
  func describe() throws -> (configuration: any ClusterDescription, home: TaffrailHome) {
    let configuration = try ClusterConfiguration.describe(path: readablePath())
    return (configuration, try Self.readableHome(of: configuration))
  }

  /// Throws if the data directory is unreadable, or belongs to `init` or `join`, whose service
  /// manages it.
  func rejectHostDirectory() throws {
    let home = existingPath == nil ? BuiltInConfiguration.home() : try describe().home
    try ReadDenial.check(home: home)
    guard FileManager.default.fileExists(atPath: home.hostFile) else { return }
    throw OperationError(
      "\(home.path) belongs to a host created by `taffrail init` or `join`; use its service or "
        + "`taffrail reset`, or set TAFFRAIL_HOME to another directory")
  }

  /// Like `load()`, but returns the built-in configuration if no cluster has been created yet.
  func loadOrDefault() throws -> (configuration: ClusterConfiguration, home: TaffrailHome) {
    let home = BuiltInConfiguration.home()
    guard existingPath == nil, !home.exists else { return try load() }
    let text = BuiltInConfiguration.text()
    return (try ClusterConfiguration.parse(yaml: text, path: Self.fileName), home)
  }
}
