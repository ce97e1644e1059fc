import SwiftASN1

/// The policy extensions of a certificate (RFC 5280, section 6.1). Pure.
///
/// A client asks for no particular policy, so they matter only if a CA requires an explicit one.
struct CertificatePolicies: Sendable {
  private static let any: ASN1ObjectIdentifier = [2, 5, 29, 32, 0]

  private var asserted: Set<ASN1ObjectIdentifier> = []
  private var mappings: [ASN1ObjectIdentifier: [ASN1ObjectIdentifier]] = [:]
  /// The numbers of further certificates after which each rule applies.
  private var requireExplicitPolicy: Int = .max
  private var inhibitMapping: Int = .max
  var inhibitAnyPolicy: Int = .max

  mutating func readPolicies(_ nodes: [ASN1Node]) throws(CertificateError) {
    for node in nodes { asserted.insert(try node.children(minimum: 1)[0].objectIdentifier()) }
  }

  mutating func readMappings(_ nodes: [ASN1Node]) throws(CertificateError) {
    for node in nodes {
      let pair = try node.children(minimum: 2)
      mappings[try pair[0].objectIdentifier(), default: []].append(try pair[1].objectIdentifier())
    }
  }

  mutating func readConstraints(_ nodes: [ASN1Node]) throws(CertificateError) {
    requireExplicitPolicy = try nodes.first { $0.contextTag == 0 }?.count() ?? .max
    inhibitMapping = try nodes.first { $0.contextTag == 1 }?.count() ?? .max
  }

  /// Whether a chain, leaf first, has a policy wherever one is required. The anchor does not count.
  static func areValid(in chain: [ParsedCertificate]) -> Bool {
    var (explicit, mapping, anyPolicy) = (chain.count, chain.count, chain.count)
    // The policies that the next certificate can continue.
    var expected: Set<ASN1ObjectIdentifier> = [any]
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
