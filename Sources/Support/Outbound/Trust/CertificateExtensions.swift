import SwiftASN1

/// The extensions of a certificate that Go's verifier reads (RFC 5280, section 4.2). Pure.
struct CertificateExtensions: Sendable {
  /// Nil without basic constraints.
  private(set) var isCA: Bool?
  private(set) var maximumPathLength: Int?
  /// False if there is a key usage that lacks `keyCertSign`.
  private(set) var maySignCertificates: Bool = true
  /// False if there is an extended key usage that excludes TLS servers.
  private(set) var allowsServers: Bool = true
  /// The subject alternative names; nil without the extension.
  private(set) var names: [GeneralName]?
  private(set) var nameConstraints: NameConstraints?
  private(set) var policies: CertificatePolicies = CertificatePolicies()
  private(set) var subjectKeyID: ArraySlice<UInt8> = []
  private(set) var authorityKeyID: ArraySlice<UInt8> = []
  private(set) var hasUnhandledCriticalExtension: Bool = false

  init(_ nodes: [ASN1Node]) throws(CertificateError) {
    var seen: Set<ASN1ObjectIdentifier> = []
    for node in nodes {
      let fields = try node.children(minimum: 2)
      let id = try fields[0].objectIdentifier()
      guard seen.insert(id).inserted else {
        throw CertificateError("certificate contains duplicate extension with OID \"\(id)\"")
      }
      let isCritical = fields.count > 2 ? try fields[1].bytes(.boolean) != [0] : false
      let isHandled = try read(id, fields[fields.count - 1].bytes(.octetString))
      if isCritical, !isHandled { hasUnhandledCriticalExtension = true }
    }
  }

  /// Returns whether the extension is understood.
  private mutating func read(_ id: ASN1ObjectIdentifier, _ value: ArraySlice<UInt8>)
    throws(CertificateError) -> Bool
  {
    func list() throws(CertificateError) -> [ASN1Node] { try ASN1Node(der: value).children() }
    switch id {
    case [2, 5, 29, 14]: subjectKeyID = try ASN1Node(der: value).bytes(.octetString)
    case [2, 5, 29, 15]:
      let bits = try ASN1Node(der: value).bytes(.bitString).dropFirst()
      maySignCertificates = bits.allSatisfy { $0 == 0 } || (bits.first ?? 0) & 0x04 != 0
    case [2, 5, 29, 17]:
      let known = try list().map(GeneralName.init).compactMap(\.self)
      guard known.allSatisfy({ $0.kind != .address || [4, 16].contains($0.bytes.count) }) else {
        throw CertificateError("cannot parse an IP address of the subject alternative names")
      }
      names = known
      return !known.isEmpty
    case [2, 5, 29, 19]:
      let fields = try list()
      isCA = try fields.first { $0.identifier == .boolean }?.bytes() == [0xFF]
      maximumPathLength = try fields.first { $0.identifier == .integer }?.count()
    case [2, 5, 29, 30]:
      let constraints = try NameConstraints(list())
      nameConstraints = constraints
      return !constraints.hasUnknownKind
    // CRL distribution points. Go checks no revocation.
    case [2, 5, 29, 31]: break
    case [2, 5, 29, 32]: try policies.readPolicies(list())
    case [2, 5, 29, 33]: try policies.readMappings(list())
    case [2, 5, 29, 35]: authorityKeyID = try list().first { $0.contextTag == 0 }?.bytes() ?? []
    case [2, 5, 29, 36]: try policies.readConstraints(list())
    case [2, 5, 29, 37]:
      let usages = try list().map { node throws(CertificateError) in try node.objectIdentifier() }
      let (server, any): (ASN1ObjectIdentifier, ASN1ObjectIdentifier) = (
        [1, 3, 6, 1, 5, 5, 7, 3, 1], [2, 5, 29, 37, 0]
      )
      allowsServers = usages.isEmpty || usages.contains(server) || usages.contains(any)
    case [2, 5, 29, 54]: policies.inhibitAnyPolicy = try ASN1Node(der: value).count()
    default: return false
    }
    return true
  }
}
