import Foundation
import JSONDocument
import KubernetesCore

/// The `exec` section of a kubeconfig user, and the ExecCredential protocol that its command speaks.
struct ExecCommand: Sendable {
  enum InteractiveMode: String {
    case never = "Never"
    case ifAvailable = "IfAvailable"
    case always = "Always"
  }

  private static let v1: String = "client.authentication.k8s.io/v1"
  private static let v1beta1: String = "client.authentication.k8s.io/v1beta1"
  /// The name of the cluster extension that is passed to the plugin.
  private static let extensionName: String = "client.authentication.k8s.io/exec"

  /// A path, or a name to look up in `PATH`.
  let program: String
  let arguments: [String]
  let installHint: String?
  private let apiVersion: String
  private let interactiveMode: InteractiveMode
  private let variables: [String: String]
  /// Set with `provideClusterInfo`.
  private let clusterInfo: JSONValue?

  init(exec: KubeconfigEntry, cluster: KubeconfigEntry) throws {
    guard let command = try exec.string("command") else { throw exec.error("command is not set") }
    program = command.contains("/") ? exec.resolve(command) : command
    arguments = try exec.strings("args")
    installHint = try exec.string("installHint")
    guard let version = try exec.string("apiVersion"), [Self.v1, Self.v1beta1].contains(version)
    else { throw exec.error("apiVersion must be \(Self.v1) or \(Self.v1beta1)") }
    apiVersion = version
    let defaultMode = version == Self.v1beta1 ? InteractiveMode.ifAvailable.rawValue : ""
    guard let mode = InteractiveMode(rawValue: try exec.string("interactiveMode") ?? defaultMode)
    else { throw exec.error("interactiveMode must be Never, IfAvailable or Always") }
    interactiveMode = mode
    let pairs = try exec.list("env").map { variable in
      guard let name = try variable.string("name") else { throw variable.error("name is not set") }
      return (name, try variable.string("value") ?? "")
    }
    variables = Dictionary(pairs) { _, last in last }
    clusterInfo = try exec.bool("provideClusterInfo") ? Self.info(of: cluster) : nil
  }

  /// Whether the plugin gets standard input.
  func isInteractive(hasTerminal: Bool) throws(KubeConfigurationError) -> Bool {
    guard hasTerminal || interactiveMode != .always else {
      throw error("has interactiveMode Always, but standard input is not a terminal")
    }
    return hasTerminal && interactiveMode != .never
  }

  /// The variables to add to the plugin's environment.
  func environment(isInteractive: Bool) -> [String: String] {
    var spec: JSONValue = ["interactive": .bool(isInteractive)]
    spec["cluster"] = clusterInfo
    let request: JSONValue = [
      "kind": "ExecCredential", "apiVersion": .string(apiVersion), "spec": spec,
    ]
    var environment = variables
    environment["KUBERNETES_EXEC_INFO"] = String(decoding: request.serialized(), as: UTF8.self)
    return environment
  }

  /// Parses the plugin's standard output. Errors never quote it, since it may hold a credential.
  func credential(in output: [UInt8]) throws -> IssuedCredential {
    let location = "the output of the credential plugin \(program)"
    let text = String(decoding: output, as: UTF8.self)
    guard let response = try? KubeconfigEntry(parsing: text, path: location),
      response.value["kind"] == "ExecCredential"
    else { throw error("did not print an ExecCredential") }
    guard try response.string("apiVersion") == apiVersion else {
      throw error("did not respond with the apiVersion in the kubeconfig, \(apiVersion)")
    }
    let status = try response.mapping("status")
    let token = try status?.string("token").map { text in
      guard let token = StaticAuthorization.token(in: text) else {
        throw response.error("token \(StaticAuthorization.invalidToken)")
      }
      return token
    }
    let certificate = try status?.string("clientCertificateData")
    let key = try status?.string("clientKeyData")
    guard (certificate == nil) == (key == nil) else {
      throw error("returned only one of clientCertificateData and clientKeyData")
    }
    guard token != nil || certificate != nil else {
      throw error("returned neither a token nor a client certificate")
    }
    let expiry = try status?.string("expirationTimestamp").map { text in
      guard let time = Timestamp(parsing: text) else {
        throw error("returned an expirationTimestamp that is not an RFC 3339 time")
      }
      return Date(timeIntervalSince1970: Double(time.milliseconds) / 1000)
    }
    return IssuedCredential(
      token: token, certificate: certificate.map { Array($0.utf8) },
      key: key.map { Array($0.utf8) }, expiry: expiry)
  }

  func error(_ message: String) -> KubeConfigurationError {
    KubeConfigurationError("the credential plugin \(program) \(message)")
  }

  private static func info(of cluster: KubeconfigEntry) throws -> JSONValue {
    var info: JSONValue = [:]
    for key in ["server", "tls-server-name", "proxy-url"] {
      info[key] = try cluster.string(key).map { .string($0) }
    }
    for key in ["insecure-skip-tls-verify", "disable-compression"] where try cluster.bool(key) {
      info[key] = true
    }
    info["certificate-authority-data"] = try cluster.pem("certificate-authority").map {
      .string(Base64.encode($0))
    }
    let extensions = try cluster.list("extensions").map(\.value)
    info["config"] = extensions.first { $0["name"]?.stringValue == extensionName }?["extension"]
    return info
  }
}
