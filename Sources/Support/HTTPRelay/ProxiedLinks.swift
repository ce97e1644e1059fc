/// Makes links of a page that came through a proxy lead through it as well. Pure.
public struct ProxiedLinks: Sendable {
  /// The path below which the proxy serves the backend, e.g. `/api/v1/namespaces/a/pods/b/proxy`.
  public var prefix: String
  /// The names under which the page may mean the backend itself: its address, and what the client
  /// calls the proxy.
  public var hosts: [String]

  public init(prefix: String, hosts: [String]) {
    self.prefix = prefix
    self.hosts = hosts
  }

  /// The link as the client has to follow it; those to other hosts and relative ones stay.
  public func rewritten(_ link: String) -> String {
    guard let path = ownPath(link) else { return link }
    // Whatever makes the whole way itself needs no help.
    if path.hasPrefix(prefix) { return path }
    return prefix + path
  }

  /// The absolute path that a link has on the backend, with what follows it.
  private func ownPath(_ link: String) -> String? {
    if link.hasPrefix("/"), !link.hasPrefix("//") { return link }
    var rest = Substring(link)
    for scheme in ["http:", "https:"] where rest.lowercased().hasPrefix(scheme) {
      rest = rest.dropFirst(scheme.count)
      break
    }
    guard rest.hasPrefix("//") else { return nil }
    rest = rest.dropFirst(2)
    let host = rest.prefix { !"/?#".contains($0) }
    let path = rest.dropFirst(host.count)
    guard hosts.contains(String(host)), path.hasPrefix("/") else { return nil }
    return String(path)
  }
}
