import Foundation
import SwiftASN1

/// The names that a CA may and may not sign for (RFC 5280, section 4.2.1.10). Pure.
struct NameConstraints: Sendable {
  /// Bounds the work that one pair of certificates can cause.
  private static let maximumComparisons: Int = 250_000

  private var permitted: [GeneralName] = []
  private var excluded: [GeneralName] = []
  private(set) var hasUnknownKind: Bool = false

  init(_ fields: [ASN1Node]) throws(CertificateError) {
    for field in fields {
      for subtree in try field.children() {
        guard let name = GeneralName(try subtree.children(minimum: 1)[0]) else {
          hasUnknownKind = true
          continue
        }
        guard name.kind != .address || [8, 32].contains(name.bytes.count) else { throw .malformed }
        if field.contextTag == 0 { permitted.append(name) } else { excluded.append(name) }
      }
    }
  }

  /// Checks the alternative names of a certificate below this CA.
  func check(_ names: [GeneralName]) throws(CertificateError) {
    guard names.count * (permitted.count + excluded.count) <= Self.maximumComparisons else {
      throw CertificateError("too many name constraints")
    }
    for name in names {
      let allowed = permitted.filter { $0.kind == name.kind }
      if name.kind == .uri, Self.host(ofURI: name) == nil {
        throw Self.rejection(name, "has no host name to match against constraints")
      }
      guard allowed.isEmpty || allowed.contains(where: { Self.matches(name, $0) }) else {
        throw Self.rejection(name, "is not permitted by any constraint")
      }
      for constraint in excluded where constraint.kind == name.kind {
        guard Self.matches(name, constraint) || Self.wildcard(name, covers: constraint) else {
          continue
        }
        throw Self.rejection(name, "is excluded by constraint \"\(constraint)\"")
      }
    }
  }

  private static func rejection(_ name: GeneralName, _ reason: String) -> CertificateError {
    let kind =
      switch name.kind {
      case .dns: "DNS name"
      case .address: "IP address"
      case .email: "email address"
      case .uri: "URI"
      }
    return CertificateError(
      "a root or intermediate certificate is not authorized to sign for this name: "
        + "\(kind) \"\(name)\" \(reason)")
  }

  private static func matches(_ name: GeneralName, _ constraint: GeneralName) -> Bool {
    let at = UInt8(ascii: "@")
    switch name.kind {
    case .address:
      let half = constraint.bytes.count / 2
      return AddressBytes.matches(
        name.bytes, network: constraint.bytes.prefix(half), mask: constraint.bytes.suffix(half))
    case .dns: return isWithin(name.bytes, constraint)
    case .uri: return host(ofURI: name).map { isWithin($0.utf8, constraint) } ?? false
    case .email:
      guard let split = name.bytes.lastIndex(of: at) else { return false }
      guard constraint.bytes.contains(at) else {
        return isWithin(name.bytes[(split + 1)...], constraint)
      }
      return constraint.bytes.starts(with: name.bytes[...split])
        && constraint.bytes.asciiLowercased == name.bytes.asciiLowercased
    }
  }

  /// A constraint with a leading dot covers only subdomains, and an empty one covers all names.
  private static func isWithin(_ name: some Sequence<UInt8>, _ constraint: GeneralName) -> Bool {
    let (name, suffix) = (name.asciiLowercased, constraint.bytes.asciiLowercased)
    guard name.suffix(suffix.count).elementsEqual(suffix) else { return false }
    let dot = UInt8(ascii: ".")
    return suffix.first ?? dot == dot || name.dropLast(suffix.count).last ?? dot == dot
  }

  /// Whether `*.example.com` would be valid for an excluded `a.example.com`.
  private static func wildcard(_ name: GeneralName, covers constraint: GeneralName) -> Bool {
    let isLabel: (UInt8) -> Bool = { $0 != UInt8(ascii: ".") }
    return name.kind == .dns && name.bytes.first == UInt8(ascii: "*")
      && name.bytes.drop(while: isLabel).asciiLowercased
        == constraint.bytes.drop(while: isLabel).asciiLowercased
  }

  private static func host(ofURI name: GeneralName) -> String? {
    guard let host = URLComponents(string: String(decoding: name.bytes, as: UTF8.self))?.host,
      !host.isEmpty, !host.hasPrefix("["), AddressBytes.parse(host) == nil
    else { return nil }
    return host
  }
}
