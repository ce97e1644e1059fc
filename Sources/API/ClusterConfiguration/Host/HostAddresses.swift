import KubernetesCore

/// The addresses of one host, from which its certificates, listeners and Node follow. Pure.
///
/// Addresses are canonical text, because the cluster compares them as text.
public struct HostAddresses: Sendable, Hashable {
  /// The address at which other hosts reach this one, of the cluster's primary IP family.
  public var primary: String
  /// The address of the other family in a dual-stack cluster. Optional on a host without a node.
  public var secondary: String?
  /// The Node's ExternalIPs. One can be local, translated or floating, so it identifies no host.
  public var external: [String]
  /// Additional DNS names and IP addresses for the API server's certificate.
  public var alternativeNames: [String]
  /// The addresses that each DNS name in `alternativeNames` had when it was given.
  public var resolvedNames: [String: [String]] = [:]

  private static let maximumExternal: Int = 32

  public init(
    primary: String, secondary: String? = nil, external: [String] = [],
    alternativeNames: [String] = []
  ) {
    self.primary = primary
    self.secondary = secondary
    self.external = external
    self.alternativeNames = alternativeNames
  }

  /// The primary address, then the secondary one: the Node's InternalIPs, and the only names in
  /// the kubelet's certificate.
  public var cluster: [String] { [primary] + [secondary].compactMap { $0 } }

  /// The cluster addresses as `--address` takes them.
  public var clusterList: String { cluster.joined(separator: ",") }

  /// Nil if a cluster address is invalid or both have the same family.
  public var clusterIPs: IPAddresses? { IPAddresses(parsing: clusterList) }

  /// The host's names and addresses in the certificate of its API server.
  public var apiNames: [String] { cluster + external + alternativeNames }

  /// The addresses besides `primary` on which the API server listens whenever the machine has them.
  public var additionalListeners: [String] {
    Set(apiNames.flatMap { IPAddress($0) == nil ? resolvedNames[$0] ?? [] : [$0] })
      // The host's API proxy has 127.0.0.1.
      .subtracting([primary, "127.0.0.1", "0.0.0.0", "::"]).sorted()
  }

  /// Returns whether `text` is a canonical unicast address, and neither loopback nor link-local.
  public static func isValidExternal(_ text: String) -> Bool {
    isValid(text) && IPAddress(text).map { !$0.isLoopback && !$0.isLinkLocal } == true
  }

  private static func isValid(_ text: String) -> Bool {
    guard let address = IPAddress(strict: text), address.description == text else { return false }
    return address.isIPv6
      ? address.isGlobalUnicast || address.isLoopback : (1..<224).contains(address.bytes[0])
  }

  /// Describes the first invalid value; nil if all are valid.
  public var validationError: String? {
    if let invalid = cluster.first(where: { !Self.isValid($0) }) {
      return "the address \(invalid.debugDescription) is invalid; use a unicast IP address of this "
        + "host; for IPv6, one in canonical form that is not link-local (--address)"
    }
    guard clusterIPs != nil else {
      return "the addresses \(cluster.joined(separator: " and ")) have the same IP family; use "
        + "one IPv4 and one IPv6 address (--address)"
    }
    if let invalid = external.first(where: { !Self.isValidExternal($0) }) {
      return
        "the external address \(invalid.debugDescription) is invalid; use unicast IP addresses "
        + "that are neither loopback nor link-local, without a prefix length or a port, or only "
        + "the word none (--node-external-ip)"
    }
    guard external.count <= Self.maximumExternal else {
      return "\(external.count) external addresses are too many; give at most "
        + "\(Self.maximumExternal) (--node-external-ip)"
    }
    let invalidName = alternativeNames.first {
      $0.contains(":") ? IPAddress(strict: $0)?.description != $0 : !HostPort.isHost($0)
    }
    return invalidName.map { "\($0.debugDescription) is not a DNS name or an IP address (--san)" }
  }

  /// Describes an external address that belongs to a pod or a Service; nil if there is none.
  public func externalError(in settings: ClusterSettings) -> String? {
    for address in external.compactMap({ IPAddress($0) }) {
      for range in Array(settings.podRanges) + settings.serviceRanges where range.contains(address)
      {
        return "the external address \(address) is in the cluster's range \(range); give another "
          + "with --node-external-ip"
      }
    }
    return nil
  }
}

extension HostAddresses: Codable {
  private enum CodingKeys: String, CodingKey {
    case address, secondaryAddress, externalAddresses, alternativeNames, resolvedNames
  }

  public init(from decoder: any Decoder) throws {
    let keys = try decoder.container(keyedBy: CodingKeys.self)
    primary = try keys.decode(String.self, forKey: .address)
    secondary = try keys.decodeIfPresent(String.self, forKey: .secondaryAddress)
    external = try keys.decodeIfPresent([String].self, forKey: .externalAddresses) ?? []
    alternativeNames = try keys.decode([String].self, forKey: .alternativeNames)
    resolvedNames = try keys.decodeIfPresent([String: [String]].self, forKey: .resolvedNames) ?? [:]
  }

  /// Omits unused keys, so that the files of an earlier release stay as they are.
  public func encode(to encoder: any Encoder) throws {
    var keys = encoder.container(keyedBy: CodingKeys.self)
    try keys.encode(primary, forKey: .address)
    try keys.encodeIfPresent(secondary, forKey: .secondaryAddress)
    if !external.isEmpty { try keys.encode(external, forKey: .externalAddresses) }
    try keys.encode(alternativeNames, forKey: .alternativeNames)
    if !resolvedNames.isEmpty { try keys.encode(resolvedNames, forKey: .resolvedNames) }
  }
}
