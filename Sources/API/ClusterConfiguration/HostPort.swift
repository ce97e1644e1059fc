import KubernetesCore

/// A host (IP address or DNS name) and a TCP port, written `HOST:PORT` or `[IPV6]:PORT`.
public struct HostPort: Sendable, Hashable, CustomStringConvertible {
  /// An IPv6 address has no brackets.
  public var host: String
  /// 1 to 65535.
  public var port: Int

  public init(host: String, port: Int) {
    self.host = host
    self.port = port
  }

  /// Nil unless `text` is `HOST:PORT` or `[IPV6]:PORT`. An IPv6 address gets its canonical form.
  public init?(_ text: some StringProtocol) {
    guard let colon = text.lastIndex(of: ":"), let host = Self.host(parsing: text[..<colon])
    else { return nil }
    let digits = text[colon...].dropFirst()
    guard (1...5).contains(digits.utf8.count), digits.utf8.allSatisfy({ (48...57).contains($0) }),
      let port = Int(digits), (1...65535).contains(port)
    else { return nil }
    self.init(host: host, port: port)
  }

  public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

  /// Parses the host of a URL, where an IPv6 address has brackets.
  public static func host(parsing text: some StringProtocol) -> String? {
    guard text.hasPrefix("["), text.hasSuffix("]") else {
      return !text.contains(":") && isHost(text) ? String(text) : nil
    }
    return IPAddress(String(text.dropFirst().dropLast())).flatMap { $0.isIPv6 ? "\($0)" : nil }
  }

  /// Whether `text` is an IP address or a DNS name (RFC 1123). What looks like a number all
  /// through is taken for a mistyped address.
  public static func isHost(_ text: some StringProtocol) -> Bool {
    if IPAddress(String(text)) != nil { return true }
    let isNumeric = text.utf8.allSatisfy { (48...57).contains($0) || $0 == 46 }
    return !isNumeric && text.utf8.count <= 253
      && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy {
        DNSLabel.isValid($0.lowercased())
      }
  }
}

/// The form of names in Kubernetes (RFC 1123 label).
public enum DNSLabel {
  /// Lower-case letters, digits and `-`, at most 63, beginning and ending with a letter or digit.
  public static func isValid(_ text: some StringProtocol) -> Bool {
    let bytes = Array(text.utf8)
    func isAlphanumeric(_ byte: UInt8) -> Bool {
      (97...122).contains(byte) || (48...57).contains(byte)
    }
    guard (1...63).contains(bytes.count), let first = bytes.first, let last = bytes.last else {
      return false
    }
    return isAlphanumeric(first) && isAlphanumeric(last)
      && bytes.allSatisfy { isAlphanumeric($0) || $0 == 45 }
  }
}
