import ChildProcesses
import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesCore
import Logging
import NodeSettings
import PodNetwork

/// The registry logins and mirrors of the whole node, from `registries.yaml` and `config.json`.
///
/// Logins stay in memory and reach the runtime with each pull. A file that becomes invalid keeps
/// its last valid contents in effect.
actor NodeRegistries {
  /// A file in Docker's format.
  struct LoginFile: Sendable, Hashable {
    var path: String
    /// Whether the file may belong to another program, so that its errors are not reported.
    var isOptional: Bool = false
  }

  private static let refreshInterval: Duration = .seconds(10)

  private let settings: NodeSpec.Registries
  private let loginFiles: [LoginFile]
  private let health: NodeHealth
  private let logger: Logger
  private var file: RegistriesFile = RegistriesFile()
  private var keyring: RegistryKeyring = RegistryKeyring(secrets: [])

  /// - Parameter loginFiles: The first of these that is valid applies.
  init(settings: NodeSpec.Registries, loginFiles: [LoginFile], health: NodeHealth, logger: Logger) {
    self.settings = settings
    self.loginFiles = loginFiles
    self.health = health
    self.logger = logger
  }

  /// Returns the files in upstream's search order, unless the launcher names a directory.
  ///
  /// - Parameter home: The value of `HOME`.
  static func loginFiles(_ configuration: KubeletConfiguration, home: String?) -> [LoginFile] {
    if let directory = configuration.registries.loginDirectory {
      return [LoginFile(path: "\(directory)/config.json")]
    }
    let roots = [configuration.advertisedRoot, configuration.rootDirectory].compactMap { $0 }
    let homes = [home, ""].compactMap { $0 }
    func search(_ name: String, inHome: String) -> [LoginFile] {
      var files = roots.map { LoginFile(path: "\($0)/\(name)") }
      files.append(LoginFile(path: name, isOptional: true))
      return files + homes.map { LoginFile(path: "\($0)/\(inHome)") }
    }
    return search("config.json", inHome: ".docker/config.json")
      + search(".dockercfg", inHome: ".dockercfg")
  }

  /// Keeps the node's health up to date between pulls, until cancelled.
  func run() async {
    repeat { refresh() } while await Tick.next(Self.refreshInterval)
  }

  /// Applies the files as they are now, and returns the logins to try for an image, the mirrors'
  /// first. Each has the `serverAddress` of its host, so that containerd sends it to no other.
  func prepare(pullOf name: String) -> [RegistryLogin] {
    refresh()
    guard let image = try? ImageReference(parsing: name) else { return [] }
    let own = RegistryEndpoint(image.registry).map { [$0] } ?? []
    var logins: [RegistryLogin] = []
    for endpoint in mirrors(of: image.registry) + own {
      let configured = file.configs[endpoint.registry]?.login.map { [$0] } ?? []
      for var login in keyring.logins(for: "\(endpoint.registry)/\(image.path)") + configured {
        login.serverAddress = "https://\(endpoint.host)"
        // An entry for a credential helper is empty.
        let isEmpty = login.username.isEmpty && login.identityToken.isEmpty
        if !isEmpty, !logins.contains(login) { logins.append(login) }
      }
    }
    return logins
  }

  /// Returns the endpoints that containerd may ask in place of a registry. None for an external
  /// runtime, which may ignore `serverAddress`.
  private func mirrors(of registry: String) -> [RegistryEndpoint] {
    guard settings.generatedDirectory != nil else { return [] }
    guard let directory = userDirectory(of: registry) else { return file.endpoints(of: registry) }
    // A URL in a comment costs an attempt at most, because no request goes to its host.
    let text = (try? AtomicFile.read("\(directory)/hosts.toml")) ?? ""
    return text.split { "\"'".contains($0) }.filter { $0.contains("://") }
      .compactMap { RegistryEndpoint(String($0)) }
  }

  /// Returns the hand-written directory that containerd prefers to the generated one.
  private func userDirectory(of registry: String) -> String? {
    var names = [registry, RegistriesFile.wildcard].map(RegistriesFile.directoryName)
    if let colon = registry.lastIndex(of: ":") {
      names.insert("\(registry[..<colon])_\(registry[colon...].dropFirst())_", at: 0)
    }
    let paths = settings.userDirectories.flatMap { root in names.map { "\(root)/\($0)" } }
    return paths.first { access($0, F_OK) == 0 }
  }

  private func refresh() {
    let errors = readRegistriesFile() + readLoginFiles()
    let failure = errors.isEmpty ? nil : ComponentFailure(cause: errors.joined(separator: ". "))
    if let failure, failure != health.failure(of: .registryConfiguration) {
      logger.warning("\(failure.message)")
    }
    health.set(failure, of: .registryConfiguration)
  }

  /// - Returns: The errors and warnings.
  private func readRegistriesFile() -> [String] {
    // A link without a target is an error, and no reason to use the next file.
    var status = stat()
    let path = settings.files.first { lstat($0, &status) == 0 }
    do {
      file = try path.map { try RegistriesFileParser.parse(Self.text(of: $0)) } ?? RegistriesFile()
    } catch {
      let cause = (error as? HomeError)?.message ?? "\(error)"
      return ["\(path ?? "") is not applied: \(cause); correct the file"]
    }
    var errors = file.warnings
    let configured = file.configuredRegistries.sorted()
    for registry in configured {
      guard let directory = userDirectory(of: registry) else { continue }
      errors.append(
        "the mirrors and tls of \(registry) are overridden by \(directory); remove one of the two")
    }
    for (registry, config) in file.configs.sorted(by: { $0.key < $1.key })
    where config.tls.paths.contains(where: { access($0, R_OK) != 0 }) {
      errors.append("a file in configs.\(registry).tls cannot be read; check the paths")
    }
    if let directory = settings.generatedDirectory {
      do { try writeHostsFiles(in: directory) } catch {
        errors.append("cannot update \(directory): \(error); check its file system")
      }
    } else if !configured.isEmpty {
      errors.append("mirrors and tls do not apply to an existing runtime; configure them there")
    }
    return errors.map { "\(path ?? "registries.yaml"): \($0)" }
  }

  private func writeHostsFiles(in directory: String) throws {
    let wanted = file.hostsFiles
    for (name, text) in wanted {
      try ConfigurationFile.write(text, to: "\(directory)/\(name)/hosts.toml")
    }
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    for name in names where wanted[name] == nil { try DirectoryTree.remove("\(directory)/\(name)") }
  }

  /// - Returns: The errors.
  private func readLoginFiles() -> [String] {
    var errors: [String] = []
    for candidate in loginFiles where access(candidate.path, F_OK) == 0 {
      // The parser's message would quote the text.
      let json = try? JSONValue(parsing: Array(Self.text(of: candidate.path).utf8))
      let isLegacy = candidate.path.hasSuffix(".dockercfg")
      if let json, json.objectValue != nil,
        let logins = (isLegacy ? json : RegistryKeyring.field("auths", of: json) ?? [:]).objectValue
      {
        keyring = RegistryKeyring(logins: [logins])
        return errors
      }
      guard !candidate.isOptional else { continue }
      errors.append(
        "\(candidate.path) cannot be read as JSON in Docker's format; correct or remove the file")
    }
    if errors.isEmpty { keyring = RegistryKeyring(secrets: []) }
    return errors
  }

  private static func text(of path: String) throws -> String {
    var status = stat()
    // Opening a FIFO would block all pulls.
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size <= 1 << 20
    else {
      throw RegistriesFileParser.Invalid(description: "it is not a regular file of at most 1 MiB")
    }
    return try AtomicFile.read(path) ?? ""
  }
}
