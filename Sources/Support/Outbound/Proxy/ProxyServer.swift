import Foundation

/// An invalid proxy URL, or a proxy's reason for opening no tunnel.
public struct ProxyError: Error, CustomStringConvertible {
  public let description: String
}

/// A forward proxy, as a kubeconfig's `proxy-url` or `HTTPS_PROXY` names it.
public struct ProxyServer: Sendable, Hashable {
  enum Scheme: String {
    case http, https, socks5
  }

  let scheme: Scheme
  public let host: String
  public let port: Int
  let username: String?
  let password: String

  public var authority: String { Connector.authority(host: host, port: port) }

  /// - Throws: An error that does not quote the URL, which may hold a password.
  public init(url text: String) throws(ProxyError) {
    guard let url = URLComponents(string: text), let host = url.host, !host.isEmpty,
      (1...65_535).contains(url.port ?? 1)
    else { throw ProxyError(description: "is not a URL such as http://proxy.example.com:3128") }
    // The proxy resolves names with either SOCKS scheme.
    let name = url.scheme?.lowercased() ?? ""
    guard let scheme = name == "socks5h" ? .socks5 : Scheme(rawValue: name) else {
      throw ProxyError(description: "has an unsupported scheme; use http://, https:// or socks5://")
    }
    self.scheme = scheme
    self.host = host.trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
    port = url.port ?? [.http: 80, .https: 443][scheme] ?? 1080
    username = url.user
    password = url.password ?? ""
  }
}
