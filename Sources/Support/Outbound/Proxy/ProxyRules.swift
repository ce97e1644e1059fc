import Foundation

/// The choice of a proxy by `HTTPS_PROXY` and `NO_PROXY`, as Go programs make it. Pure.
public struct ProxyRules: Sendable, Hashable {
  /// The rules of this process's environment.
  public static let environment: ProxyRules = ProxyRules(ProcessInfo.processInfo.environment)
  /// Rules that use no proxy.
  public static let direct: ProxyRules = ProxyRules([:])

  private let url: String?
  private let exemptions: [String]

  /// Reads each variable in upper case or, if that is empty, in lower case.
  public init(_ environment: [String: String]) {
    func value(_ name: String) -> String? {
      [name, name.lowercased()].compactMap { environment[$0] }.first { !$0.isEmpty }
    }
    url = value("HTTPS_PROXY").map { $0.contains("://") ? $0 : "http://" + $0 }
    exemptions = (value("NO_PROXY") ?? "").lowercased().split(separator: ",")
      .map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
  }

  /// Returns the proxy for an `https` server; nil for loopback and for a server in `NO_PROXY`.
  public func proxy(host: String, port: Int) throws(ProxyError) -> ProxyServer? {
    guard let url, host != "localhost" else { return nil }
    let (name, address) = (host.lowercased(), AddressBytes.parse(host))
    let isExempt = (["127.0.0.0/8", "::1"] + exemptions).contains {
      Self.exempts($0, name: name, address: address, port: port)
    }
    guard !isExempt else { return nil }
    do { return try ProxyServer(url: url) } catch {
      throw ProxyError(description: "HTTPS_PROXY \(error)")
    }
  }

  private static func exempts(_ entry: String, name: String, address: [UInt8]?, port: Int) -> Bool {
    if entry == "*" { return true }
    if let slash = entry.firstIndex(of: "/") {
      guard let address, let network = AddressBytes.parse(String(entry[..<slash])),
        let length = UInt8(entry[slash...].dropFirst()), length <= 8 * network.count
      else { return false }
      let mask = network.indices.map { ~(UInt8.max >> max(0, Int(length) - 8 * $0)) }
      return AddressBytes.matches(address, network: network, mask: mask)
    }
    var pattern = entry
    if AddressBytes.parse(entry) == nil, let colon = entry.lastIndex(of: ":") {
      guard [":", ":\(port)"].contains(entry[colon...]) else { return false }
      pattern = entry[..<colon].trimmingCharacters(in: ["[", "]"])
    }
    if let address { return address == AddressBytes.parse(pattern) }
    if pattern.hasPrefix("*.") { pattern.removeFirst() }
    guard !pattern.isEmpty else { return false }
    return pattern.hasPrefix(".") ? name.hasSuffix(pattern) : ".\(name)".hasSuffix(".\(pattern)")
  }
}
