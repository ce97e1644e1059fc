import Foundation
import Outbound

/// How to reach a cluster, and as whom: one context of a kubeconfig file, with its files read.
public struct KubeConfiguration: Sendable {
  /// The origin of the credentials, from which clients reload them.
  struct Source: Sendable {
    var paths: [String]
    var context: String
    /// The kubeconfig and the certificate and key files that it names.
    var files: [String]
    var ignoresImpersonation: Bool = false
  }

  /// The server's URL, e.g. `https://127.0.0.1:6443`.
  public var server: String
  public var host: String
  public var port: Int
  /// The path of the server's URL without a final slash, which precedes every request's path.
  public var pathPrefix: String
  /// False for `http://` servers.
  public var usesTLS: Bool
  /// The name to verify the server's certificate against, where it differs from the host.
  public var tlsServerName: String?
  /// PEM; nil: the system's roots.
  public var certificateAuthority: [UInt8]? { didSet { source = nil } }
  /// PEM, leaf first.
  public var clientCertificate: [UInt8]? { didSet { source = nil } }
  /// PEM.
  public var clientKey: [UInt8]? { didSet { source = nil } }
  /// The bearer token. Setting it replaces a token file, a password and a credential plugin.
  public var token: String? {
    get { authorization?.token }
    set { (authorization, plugin) = (newValue.map(StaticAuthorization.token), nil) }
  }
  public var impersonation: Impersonation?
  public var skipsVerification: Bool
  /// The context's default namespace.
  public var namespace: String
  /// Nil if the credentials were set in code.
  var source: Source?
  var authorization: StaticAuthorization?
  /// Set only if there is no other credential.
  var plugin: CredentialPlugin?
  /// The kubeconfig's `proxy-url`.
  public internal(set) var proxy: ProxyServer?
  /// The choice of a proxy without `proxy-url`.
  var proxyRules: ProxyRules = .direct
  /// Whether the server's URL has a port.
  private var namesPort: Bool

  public var usesCredentialPlugin: Bool { plugin != nil }
  public var usesProxy: Bool { proxy != nil }
  /// The kubeconfig files and the context that it was loaded from; nil if it was set in code.
  public var selection: (paths: [String], context: String)? {
    source.map { ($0.paths, $0.context) }
  }

  /// The `Host` header. It has a default port only if the URL does, since gateways match it exactly.
  var authority: String {
    let isDefault = port == (usesTLS ? 443 : 80)
    return Connector.authority(host: host, port: isDefault && !namesPort ? nil : port)
  }

  /// Applies `HTTPS_PROXY` and `NO_PROXY`, for a kubeconfig that a user gave to a command. The
  /// parts of a cluster always reach each other directly.
  public func followingProxyVariables(_ rules: ProxyRules = .environment) -> KubeConfiguration {
    var following = self
    following.proxyRules = rules
    return following
  }

  func selectedProxy() throws(KubeConfigurationError) -> ProxyServer? {
    guard proxy == nil, usesTLS else { return proxy }
    do { return try proxyRules.proxy(host: host, port: port) } catch {
      throw KubeConfigurationError("\(error)")
    }
  }

  /// Whether requests have the identity in the client certificate, and nothing else may decide it.
  public var usesOnlyClientCertificate: Bool {
    clientCertificate != nil && authorization == nil && impersonation == nil
  }

  /// The `Authorization` and impersonation headers, except for the token of a credential plugin.
  /// A token is left out without TLS.
  public var identityHeaders: [(name: String, value: String)] {
    let headers = impersonation?.headers ?? []
    guard usesTLS, let authorization else { return headers }
    return [("Authorization", authorization.headerValue)] + headers
  }

  /// Drops the impersonation, for Taffrail's own processes that share the administrator's file.
  public func withoutImpersonation() -> KubeConfiguration {
    var own = self
    own.impersonation = nil
    own.source?.ignoresImpersonation = true
    return own
  }

  /// Checks that requests will not go out anonymously although credentials are configured.
  func checkCredentials() throws(KubeConfigurationError) {
    guard (clientCertificate == nil) == (clientKey == nil) else {
      throw KubeConfigurationError(
        "the user for \(server) has only one of client-certificate and client-key; set both")
    }
    guard usesTLS || (authorization == nil && plugin == nil && clientCertificate == nil) else {
      throw KubeConfigurationError(
        "credentials are never sent to \(server) without TLS; use an https:// server, or a context "
          + "without a user")
    }
  }

  /// Throws `KubeConfigurationError` for a URL that is none.
  public init(
    server: String, certificateAuthority: [UInt8]? = nil, clientCertificate: [UInt8]? = nil,
    clientKey: [UInt8]? = nil, token: String? = nil, tlsServerName: String? = nil,
    skipsVerification: Bool = false, namespace: String = "default"
  ) throws {
    guard let url = URLComponents(string: server), let host = url.host, !host.isEmpty,
      url.scheme == "https" || url.scheme == "http", (0...65_535).contains(url.port ?? 0)
    else {
      throw KubeConfigurationError(
        "the server \"\(server)\" is not a URL such as https://127.0.0.1:6443")
    }
    self.server = server
    // A literal IPv6 address comes in brackets, which no resolver takes.
    self.host = host.trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
    self.pathPrefix = url.percentEncodedPath.split(separator: "/").map { "/\($0)" }.joined()
    self.usesTLS = url.scheme == "https"
    self.port = url.port ?? (url.scheme == "https" ? 443 : 80)
    self.namesPort = url.port != nil
    self.certificateAuthority = certificateAuthority
    self.clientCertificate = clientCertificate
    self.clientKey = clientKey
    self.authorization = token.map(StaticAuthorization.token)
    self.tlsServerName = tlsServerName
    self.skipsVerification = skipsVerification
    self.namespace = namespace
  }
}

/// What is wrong with a kubeconfig: the file, the key and what to do about it.
public struct KubeConfigurationError: Error, Sendable, CustomStringConvertible {
  public var message: String
  public var description: String { message }

  public init(_ message: String) { self.message = message }
}
