import Foundation

/// The proxy that a kubeconfig's `proxy-url` names.
struct ProxyServer: Sendable, Hashable {
  enum Scheme: String {
    case http, socks5
  }

  let scheme: Scheme
  let host: String
  let port: Int
  let username: String?
  let password: String

  /// - Throws: An error that does not quote the URL, which may hold a password.
  init(url text: String) throws(KubeConfigurationError) {
    guard let url = URLComponents(string: text), let host = url.host, !host.isEmpty,
      (1...65_535).contains(url.port ?? 1)
    else { throw KubeConfigurationError("is not a URL such as http://proxy.example.com:3128") }
    guard let scheme = Scheme(rawValue: url.scheme?.lowercased() ?? "") else {
      throw KubeConfigurationError("has an unsupported scheme; use an http:// or socks5:// proxy")
    }
    self.scheme = scheme
    self.host = host.trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
    port = url.port ?? (scheme == .http ? 80 : 1080)
    username = url.user
    password = url.password ?? ""
  }
}
