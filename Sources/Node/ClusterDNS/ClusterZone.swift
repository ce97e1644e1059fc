import JSONDocument
import KubernetesCore

/// The names of a cluster, as the "Kubernetes DNS-Based Service Discovery" specification, version
/// 1.1, has them. Pure.
public struct ClusterZone: Sendable {
  enum Finding: Sendable, Hashable {
    /// The name is there; it may have no records of the type that was asked for.
    case records([DNSRecord], additional: [DNSRecord] = [])
    /// The name stands for another one.
    case alias(DNSRecord, DNSName)
    case noSuchName
    /// Not the cluster's to say.
    case elsewhere
  }

  static let specificationVersion = "1.1.0"
  /// Short, since endpoints come and go; CoreDNS's default.
  static let ttlSeconds: UInt32 = 5

  /// E.g. `cluster.local`.
  public let domain: DNSName
  let directory: any ServiceDirectory
  /// Where clients reach this service, for the zone's own name server; nil: it has none.
  let serverAddress: IPAddress?
  /// Nobody else knows the names of its addresses.
  let podRanges: IPRanges?
  private let hosts: HostEntries
  /// The cluster's domain within each of the machine's search domains. Clients with a full name try
  /// these first, and some give up where nobody can answer.
  private let lengthenedDomains: [DNSName]

  /// - Parameters:
  ///   - serverAddress: the cluster IP of DNS, or empty.
  ///   - podRange: of the whole cluster, in CIDR notation.
  ///   - searchDomains: what pods have from the machine besides the cluster's own.
  public init(
    domain: DNSName, directory: any ServiceDirectory, serverAddress: String, podRange: String,
    searchDomains: [String] = [], hosts: [String: [IPAddress]] = [:]
  ) {
    self.domain = domain
    lengthenedDomains = searchDomains.compactMap { DNSName($0).flatMap(domain.below) }
    self.directory = directory
    self.serverAddress = IPAddress(serverAddress)
    podRanges = IPRanges(parsing: podRange)
    self.hosts = HostEntries(hosts)
  }

  func find(_ question: DNSQuestion) -> Finding {
    if let path = question.name.relative(to: domain) { return find(question, path) }
    if let reverse = ReverseName(question.name) { return findAddress(question, reverse.address) }
    if let found = hosts.addresses[question.name] { return addresses(question, found) }
    return lengthenedDomain(of: question) == nil ? .elsewhere : .noSuchName
  }

  private func lengthenedDomain(of question: DNSQuestion) -> DNSName? {
    lengthenedDomains.first { question.name.relative(to: $0) != nil }
  }

  /// - Parameter path: the labels in front of the cluster's domain.
  private func find(_ question: DNSQuestion, _ path: [String]) -> Finding {
    switch path.last {
    case nil: return apex(question)
    case "svc": return findService(question, Array(path.dropLast()))
    case "pod": return findPod(question, Array(path.dropLast()))
    case "dns-version" where path.count == 1:
      guard question.type == .txt else { return .records([]) }
      return .records([record(question, .text([Self.specificationVersion]))])
    case "dns" where path.count <= 2:
      guard path.count == 2 else { return .records([]) }
      guard path[0] == "ns", let serverAddress else { return .noSuchName }
      return addresses(question, [serverAddress])
    default: return .noSuchName
    }
  }

  func record(_ question: DNSQuestion, _ value: DNSRecord.Value) -> DNSRecord {
    DNSRecord(name: question.name, ttlSeconds: Self.ttlSeconds, value: value)
  }

  /// Those of the family that was asked for.
  func addresses(_ question: DNSQuestion, _ addresses: [IPAddress]) -> Finding {
    var seen: Set<IPAddress> = []
    return .records(
      addresses.filter {
        question.type == ($0.isIPv6 ? .aaaa : .a) && seen.insert($0).inserted
      }.map { record(question, .address($0.bytes)) })
  }

  // MARK: The zone itself

  private var nameServer: DNSName { Self.name(["ns", "dns"], below: domain) ?? domain }

  private func apex(_ question: DNSQuestion) -> Finding {
    switch question.type {
    case .soa: .records([authority(of: domain)])
    case .ns: .records([record(question, .nameServer(nameServer))])
    default: .records([])
    }
  }

  /// Goes with every answer that something is not there (RFC 2308, section 2).
  func authority(of question: DNSQuestion) -> DNSRecord {
    if question.name.relative(to: domain) != nil { return authority(of: domain) }
    return authority(
      of: lengthenedDomain(of: question) ?? ReverseName(question.name)?.zone ?? question.name)
  }

  /// Times are for secondary servers, of which there are none.
  private func authority(of zone: DNSName) -> DNSRecord {
    DNSRecord(
      name: zone, ttlSeconds: Self.ttlSeconds,
      value: .authority(
        DNSAuthority(
          primary: nameServer, mailbox: Self.name(["hostmaster"], below: domain) ?? domain,
          serial: 1, refreshSeconds: 7200, retrySeconds: 1800, expireSeconds: 86400,
          minimumSeconds: Self.ttlSeconds)))
  }

  /// Nil where a label is none, or the whole is too long.
  static func name(_ labels: [String], below parent: DNSName) -> DNSName? {
    DNSName(labels: labels.map { Array($0.utf8) })?.below(parent)
  }

  // MARK: Pods

  /// `1-2-3-4.NAMESPACE.pod`: the address is the name, whether or not a pod has it.
  private func findPod(_ question: DNSQuestion, _ path: [String]) -> Finding {
    switch path.count {
    case 0, 1: return .records([])
    case 2:
      let texts = [".", ":"].map { path[0].replacing("-", with: $0) }
      guard let address = texts.lazy.compactMap({ IPAddress($0) }).first else { return .noSuchName }
      return addresses(question, [address])
    default: return .noSuchName
    }
  }

  // MARK: Addresses

  private func findAddress(_ question: DNSQuestion, _ address: IPAddress) -> Finding {
    let text = address.canonicalText
    var names = directory.services(clusterIP: text).compactMap { service in
      Self.name([service.meta.name, service.meta.namespace, "svc"], below: domain)
    }
    if names.isEmpty { names = endpointNames(address, text) }
    if names.isEmpty { names = hosts.names[address] ?? [] }
    if names.isEmpty {
      return podRanges?[address.family]?.contains(address) ?? false ? .noSuchName : .elsewhere
    }
    guard question.type == .ptr else { return .records([]) }
    let sorted = Set(names).sorted { $0.description < $1.description }
    return .records(sorted.map { record(question, .pointer($0)) })
  }

  /// Those that endpoints have been given; else, of headless services, those made of the address.
  private func endpointNames(_ address: IPAddress, _ text: String) -> [DNSName] {
    var (given, made): ([DNSName], [DNSName]) = ([], [])
    for slice in directory.endpointSlices(address: text) {
      guard let service = slice.at("metadata", "labels", "kubernetes.io/service-name")?.stringValue
      else { continue }
      let namespace = slice.meta.namespace
      for endpoint in NamedEndpoint.ready(in: [slice]) where endpoint.address == address {
        guard let name = Self.name([endpoint.label, service, namespace, "svc"], below: domain)
        else { continue }
        if endpoint.hasHostname {
          given.append(name)
        } else if directory.service(namespace: namespace, name: service).map(Self.isHeadless)
          ?? false
        {
          made.append(name)
        }
      }
    }
    return given.isEmpty ? made : given
  }
}
