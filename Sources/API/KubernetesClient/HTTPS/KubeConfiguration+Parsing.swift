import Foundation
import JSONDocument
import Outbound
import UserText

extension KubeConfiguration {
  /// Reads `path`; `context` nil: the file's current context.
  ///
  /// Relative paths inside the file are relative to its folder, as kubectl reads them. Throws
  /// `KubeConfigurationError` naming the file and the key.
  public static func load(path: String, context: String? = nil) throws -> KubeConfiguration {
    try KubeConfiguration(files: [read(path)], context: context)
  }

  /// Reads the files of a `KUBECONFIG` list by kubectl's rules: missing files are skipped, and the
  /// first file to set `current-context` or a name wins.
  public static func load(paths: [String], context: String? = nil) throws -> KubeConfiguration {
    let existing = paths.filter { FileManager.default.fileExists(atPath: $0) }
    guard !existing.isEmpty else { return try load(path: paths.joined(separator: ":")) }
    return try KubeConfiguration(files: existing.map(read), context: context)
  }

  /// Reads a kubeconfig's text; `path` is for messages and relative paths.
  public static func parse(_ text: String, path: String, context: String? = nil) throws
    -> KubeConfiguration
  {
    try KubeConfiguration(files: [KubeconfigEntry(parsing: text, path: path)], context: context)
  }

  private static func read(_ path: String) throws -> KubeconfigEntry {
    do { return try KubeconfigEntry(parsing: UserText.read(path), path: path) } catch let error
      as UserText.ReadError
    {
      throw KubeConfigurationError("cannot read the kubeconfig \(path): \(error.reason)")
    }
  }

  /// Examines only the selected context, so that other entries may have any content.
  private init(files: [KubeconfigEntry], context selected: String?) throws {
    let paths = files.map(\.path)
    let name = paths.joined(separator: ":")
    func entry(_ kind: String, named entryName: String) throws -> KubeconfigEntry {
      for file in files {
        if let entry = try file.entry(kind, named: entryName) { return entry }
      }
      let hasList = files.contains { $0.value["\(kind)s"]?.arrayValue != nil }
      throw KubeConfigurationError(
        "\(name): \(kind)s " + (hasList ? "has no entry named \"\(entryName)\"" : "is missing"))
    }
    guard files.contains(where: { !$0.value.isNull }) else {
      throw KubeConfigurationError("\(name) is empty")
    }
    let current = try files.compactMap { try $0.string("current-context") }.first
    guard let contextName = selected ?? current, !contextName.isEmpty else {
      throw KubeConfigurationError("\(name): current-context is not set; set it, or name a context")
    }
    let context = try entry("context", named: contextName)
    guard let clusterName = try context.string("cluster") else {
      throw KubeConfigurationError("\(context.location) has no cluster")
    }
    let cluster = try entry("cluster", named: clusterName)
    try self.init(cluster: cluster)
    namespace = try context.string("namespace") ?? "default"
    var watched = try paths + [cluster.filePath("certificate-authority")]
    if let userName = try context.string("user") {
      let user = try entry("user", named: userName)
      try readCredentials(of: user, cluster: cluster)
      watched += try [user.filePath("client-certificate"), user.filePath("client-key")]
    }
    source = Source(paths: paths, context: contextName, files: watched.compactMap(\.self))
  }

  private init(cluster: KubeconfigEntry) throws {
    guard let server = try cluster.string("server") else {
      throw KubeConfigurationError("\(cluster.location) has no server")
    }
    guard URLComponents(string: server)?.user == nil else {
      throw cluster.error("server has credentials in its URL; move them to the user entry")
    }
    do { try self.init(server: server) } catch { throw cluster.error("\(error)") }
    certificateAuthority = try cluster.pem("certificate-authority")
    tlsServerName = try cluster.string("tls-server-name")
    skipsVerification = try cluster.bool("insecure-skip-tls-verify")
    if let url = try cluster.string("proxy-url") {
      do { proxy = try ProxyServer(url: url) } catch { throw cluster.error("proxy-url \(error)") }
    }
  }

  private mutating func readCredentials(of user: KubeconfigEntry, cluster: KubeconfigEntry) throws {
    guard try user.mapping("auth-provider") == nil else {
      throw user.error(
        "auth-provider is not supported; use an exec credential plugin such as kubelogin")
    }
    for key in ["client-certificate", "client-key"] {
      guard try user.string(key) != nil, try user.string("\(key)-data") != nil else { continue }
      throw user.error("\(key) and \(key)-data are both set; remove one")
    }
    clientCertificate = try user.pem("client-certificate")
    clientKey = try user.pem("client-key")
    authorization = try StaticAuthorization(user: user)
    impersonation = try Impersonation(user: user)
    if let exec = try user.mapping("exec") {
      let command = try ExecCommand(exec: exec, cluster: cluster)
      // As in client-go, any other credential takes precedence over the plugin.
      if authorization == nil, clientCertificate == nil { plugin = CredentialPlugin(command) }
    }
  }
}
