import Foundation

/// The HTTP proxy variables of containerd.
enum ProxyEnvironment {
  /// Returns `NO_PROXY` and `no_proxy` with loopback and `exemptions` added to the entries of both;
  /// nothing if `environment` sets no proxy.
  static func overrides(of environment: [String: String], exempting exemptions: [String])
    -> [String: String]
  {
    let proxies = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"]
    guard proxies.contains(where: { environment[$0]?.isEmpty == false }) else { return [:] }
    let names = ["NO_PROXY", "no_proxy"]
    let given = names.flatMap { (environment[$0] ?? "").split(separator: ",") }
      .map { $0.trimmingCharacters(in: .whitespaces) }
    var seen: Set<String> = [""]
    let entries = (given + ["localhost", "127.0.0.0/8", "::1"] + exemptions)
      .filter { seen.insert($0).inserted }
    // Some clients honor the wildcard only if it stands alone.
    let value = entries.contains("*") ? "*" : entries.joined(separator: ",")
    return Dictionary(uniqueKeysWithValues: names.map { ($0, value) })
  }
}
