import Foundation
import KubernetesCore
import SwiftASN1
import X509

/// Why another server's certificate is refused, in the words of Go's, by which people look it up.
enum CertificateProblem {
  /// How many names are listed.
  private static let maximumNames = 99

  /// - Parameters:
  ///   - certificate: in DER.
  ///   - host: the name or address that the certificate must be for; nil: any will do.
  static func describe(_ certificate: [UInt8], host: String?, nowSeconds: Int64) -> String {
    guard let certificate = try? Certificate(derEncoded: certificate) else {
      return "x509: malformed certificate"
    }
    return validity(of: certificate, nowSeconds) ?? host.flatMap { mismatch(of: certificate, $0) }
      ?? "x509: certificate signed by unknown authority"
  }

  private static func validity(of certificate: Certificate, _ now: Int64) -> String? {
    func text(_ seconds: Int64) -> String { WallClock.timestamp(seconds: seconds) }
    let start = Int64(certificate.notValidBefore.timeIntervalSince1970)
    let end = Int64(certificate.notValidAfter.timeIntervalSince1970)
    guard now < start || now > end else { return nil }
    return "x509: certificate has expired or is not yet valid: current time \(text(now)) is "
      + (now < start ? "before \(text(start))" : "after \(text(end))")
  }

  private static func mismatch(of certificate: Certificate, _ host: String) -> String? {
    let alternatives = (try? certificate.extensions.subjectAlternativeNames) ?? nil
    var names: [String] = []
    var addresses: [[UInt8]] = []
    for name in alternatives ?? SubjectAlternativeNames() {
      switch name {
      case .dnsName(let name): names.append(name)
      case .ipAddress(let address): addresses.append(Array(address.bytes))
      default: break
      }
    }
    if let address = IPAddress(host) {
      guard !addresses.contains(address.bytes) else { return nil }
      guard !addresses.isEmpty else {
        return
          "x509: cannot validate certificate for \(host) because it doesn't contain any IP SANs"
      }
      return refusal(of: host, validFor: addresses.map(text), kind: "IP SANs")
    }
    guard !names.contains(where: { covers($0, host) }) else { return nil }
    return refusal(of: host, validFor: names, kind: "names")
  }

  private static func refusal(of host: String, validFor names: [String], kind: String) -> String {
    if names.isEmpty {
      return "x509: certificate is not valid for any names, but wanted to match \(host)"
    }
    if names.count > maximumNames {
      return "x509: certificate is valid for \(names.count) \(kind), but none matched \(host)"
    }
    return "x509: certificate is valid for \(names.joined(separator: ", ")), not \(host)"
  }

  /// Whether a name of a certificate stands for a host: `*` for its first label.
  private static func covers(_ name: String, _ host: String) -> Bool {
    let name = name.lowercased()
    let host = host.lowercased()
    guard name.hasPrefix("*."), let dot = host.firstIndex(of: "."), dot != host.startIndex else {
      return name == host
    }
    return name.dropFirst() == host[dot...]
  }

  private static func text(_ address: [UInt8]) -> String {
    guard [4, 16].contains(address.count) else { return "?" }
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    inet_ntop(address.count == 4 ? AF_INET : AF_INET6, address, &text, socklen_t(text.count))
    return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
  }
}
