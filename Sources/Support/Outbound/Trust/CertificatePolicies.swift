import SwiftASN1

/// The policy extensions of a certificate (RFC 5280, section 6.1). Pure.
///
/// A client asks for no particular policy, so they matter only if a CA requires an explicit one.
struct CertificatePolicies: Sendable {
  /// An encoded object identifier. An arc may exceed 64 bits, as a UUID under 2.25 does.
  private typealias Policy = ArraySlice<UInt8>

  /// 2.5.29.32.0.
  private static let any: Policy = [0x55, 0x1D, 0x20, 0x00]

  private var asserted: Set<Policy> = []
  private var mappings: [Policy: [Policy]] = [:]
  /// The numbers of further certificates after which each rule applies.
  private var requireExplicitPolicy: Int = .max
  private var inhibitMapping: Int = .max
  var inhibitAnyPolicy: Int = .max

  mutating func readPolicies(_ nodes: [ASN1Node]) throws(CertificateError) {
    for node in nodes { asserted.insert(try Self.policy(node.children(minimum: 1)[0])) }
  }

  mutating func readMappings(_ nodes: [ASN1Node]) throws(CertificateError) {
    for node in nodes {
      let pair = try node.children(minimum: 2)
      mappings[try Self.policy(pair[0]), default: []].append(try Self.policy(pair[1]))
    }
  }

  mutating func readConstraints(_ nodes: [ASN1Node]) throws(CertificateError) {
    requireExplicitPolicy = try nodes.first { $0.contextTag == 0 }?.count() ?? .max
    inhibitMapping = try nodes.first { $0.contextTag == 1 }?.count() ?? .max
  }

  /// Requires that each arc is complete and has no leading zero.
  private static func policy(_ node: ASN1Node) throws(CertificateError) -> Policy {
    let bytes = try node.bytes(.objectIdentifier)
    let isPadded = zip([0] + bytes, bytes).contains { $0 < 0x80 && $1 == 0x80 }
    guard let last = bytes.last, last < 0x80, !isPadded else { throw .malformed }
    return bytes
  }

  /// Whether a chain, leaf first, has a policy wherever one is required. The anchor does not count.
  static func areValid(in chain: [ParsedCertificate]) -> Bool {
    var (explicit, mapping, anyPolicy) = (chain.count, chain.count, chain.count)
    // The policies that the next certificate can continue.
    var expected: Set<Policy> = [any]
    for (index, certificate) in chain.enumerated().dropLast().reversed() {
      let own = certificate.extensions.policies
      let isSelfIssued = index > 0 && certificate.issuer == certificate.subject
      var valid = own.asserted.filter {
        $0 != any && (expected.contains($0) || expected.contains(any))
      }
      if own.asserted.contains(any), anyPolicy > 0 || isSelfIssued { valid.formUnion(expected) }
      guard index > 0 else {
        return !valid.isEmpty || (explicit > 1 && own.requireExplicitPolicy != 0)
      }
      expected = valid.subtracting(own.mappings.keys)
      for (policy, replacements) in own.mappings where mapping > 0 {
        guard policy != any, !replacements.contains(any) else { return false }
        if valid.contains(policy) || valid.contains(any) { expected.formUnion(replacements) }
      }
      let step = isSelfIssued ? 0 : 1
      explicit = min(explicit - step, own.requireExplicitPolicy)
      mapping = min(mapping - step, own.inhibitMapping)
      anyPolicy = min(anyPolicy - step, own.inhibitAnyPolicy)
    }
    return true
  }
}
