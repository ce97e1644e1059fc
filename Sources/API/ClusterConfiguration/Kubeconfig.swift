import ChildProcesses
import Foundation

/// A kubeconfig file with one cluster, one user with a client certificate, and everything inside.
public struct Kubeconfig: Sendable, Hashable {
  public var cluster: String
  public var user: String
  /// `https://HOST:PORT`
  public var server: String
  public var authorityPEM: String
  public var certificatePEM: String
  public var keyPEM: String
  /// The context's default namespace; nil leaves it unset.
  public var namespace: String?
  /// The name to verify the server's certificate against, if it is not the host in `server`.
  public var tlsServerName: String?

  public init(
    cluster: String, user: String, server: String, authorityPEM: String, certificatePEM: String,
    keyPEM: String
  ) {
    self.cluster = cluster
    self.user = user
    self.server = server
    self.authorityPEM = authorityPEM
    self.certificatePEM = certificatePEM
    self.keyPEM = keyPEM
  }

  /// Reads the three files that go inside.
  ///
  /// - Throws: `HomeError` if one is missing or unreadable.
  public init(
    cluster: String, user: String, server: String, authority: String, credential: Credential
  ) throws {
    func text(_ path: String) throws -> String {
      guard let text = try AtomicFile.read(path) else {
        throw HomeError(path: path, message: "is missing")
      }
      return text
    }
    self.cluster = cluster
    self.user = user
    self.server = server
    authorityPEM = try text(authority)
    certificatePEM = try text(credential.certificate)
    keyPEM = try text(credential.key)
  }

  public var yaml: String {
    let serverName = tlsServerName.map { "\n    tls-server-name: \(Self.quoted($0))" } ?? ""
    return """
      apiVersion: v1
      kind: Config
      clusters:
      - name: \(Self.quoted(cluster))
        cluster:
          server: \(Self.quoted(server))\(serverName)
          certificate-authority-data: \(Self.base64(authorityPEM))
      users:
      - name: \(Self.quoted(user))
        user:
          client-certificate-data: \(Self.base64(certificatePEM))
          client-key-data: \(Self.base64(keyPEM))
      contexts:
      - name: \(Self.quoted(cluster))
        context:
          cluster: \(Self.quoted(cluster))
          user: \(Self.quoted(user))\(namespace.map { "\n    namespace: \($0.debugDescription)" } ?? "")
      current-context: \(Self.quoted(cluster))

      """
  }

  /// A double-quoted YAML scalar of text without control characters.
  private static func quoted(_ text: String) -> String {
    let escaped = text.unicodeScalars.map { $0 == "\\" || $0 == "\"" ? "\\\($0)" : String($0) }
    return "\"\(escaped.joined())\""
  }

  static func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }
}
