import JSONDocument
import KubernetesCore

// Names below `svc`.
extension ClusterZone {
  /// - Parameter path: the labels in front of `svc.DOMAIN`.
  func findService(_ question: DNSQuestion, _ path: [String]) -> Finding {
    guard let namespace = path.last else { return .records([]) }
    guard path.count > 1 else {
      return directory.hasServices(namespace: namespace) ? .records([]) : .noSuchName
    }
    let name = path[path.count - 2]
    guard path.count <= 4, let service = directory.service(namespace: namespace, name: name),
      let base = Self.name([name, namespace, "svc"], below: domain)
    else { return .noSuchName }
    if service.at("spec", "type")?.stringValue == "ExternalName" {
      guard path.count == 2 else { return .noSuchName }
      return findExternal(question, service)
    }
    let target = Target(json: service, base: base, endpoints: endpoints(namespace, name))
    switch path.count {
    case 2: return findAddresses(question, target)
    case 3: return findEndpoint(question, target, path[0])
    default: return findPort(question, target, port: path[0], transport: path[1])
    }
  }

  private struct Target {
    var json: JSONValue
    /// The service's full name.
    var base: DNSName
    var endpoints: [NamedEndpoint]

    var isHeadless: Bool { ClusterZone.isHeadless(json) }

    var clusterIPs: [IPAddress] {
      var texts = json.at("spec", "clusterIPs")?.arrayValue?.compactMap(\.stringValue) ?? []
      if texts.isEmpty { texts = [json.at("spec", "clusterIP")?.stringValue ?? ""] }
      return texts.compactMap { IPAddress($0) }
    }

    var ports: [NamedEndpoint.Port] {
      (json.at("spec", "ports")?.arrayValue ?? []).compactMap(NamedEndpoint.Port.init)
    }
  }

  static func isHeadless(_ service: JSONValue) -> Bool {
    service.at("spec", "clusterIP")?.stringValue == "None"
  }

  private func endpoints(_ namespace: String, _ service: String) -> [NamedEndpoint] {
    NamedEndpoint.ready(in: directory.endpointSlices(namespace: namespace, service: service))
  }

  private func findExternal(_ question: DNSQuestion, _ service: JSONValue) -> Finding {
    let text = service.at("spec", "externalName")?.stringValue ?? ""
    // An address is no name that an alias could lead to.
    guard IPAddress(text) == nil, let name = DNSName(text), name != .root else {
      return .noSuchName
    }
    return .alias(record(question, .canonicalName(name)), name)
  }

  private func findAddresses(_ question: DNSQuestion, _ target: Target) -> Finding {
    // The specification wants it so: whoever waits for endpoints sees them come.
    if target.isHeadless, target.endpoints.isEmpty { return .noSuchName }
    if question.type == .srv { return services(question, target) { _ in true } }
    return addresses(
      question, target.isHeadless ? target.endpoints.map(\.address) : target.clusterIPs)
  }

  /// One endpoint, by its hostname or its address with dashes.
  private func findEndpoint(_ question: DNSQuestion, _ target: Target, _ label: String) -> Finding {
    if label.hasPrefix("_") {
      let transport = label.dropFirst()
      return target.ports.contains { $0.transport == transport } ? .records([]) : .noSuchName
    }
    let found = target.endpoints.filter { $0.label.lowercased() == label }
    return found.isEmpty ? .noSuchName : addresses(question, found.map(\.address))
  }

  /// `_PORT._PROTOCOL.SERVICE…`
  private func findPort(
    _ question: DNSQuestion, _ target: Target, port: String, transport: String
  ) -> Finding {
    guard port.hasPrefix("_"), transport.hasPrefix("_") else { return .noSuchName }
    let finding = services(question, target) {
      !$0.name.isEmpty && "_" + $0.name == port && "_" + $0.transport == transport
    }
    guard case .records(let records, _) = finding, !records.isEmpty else { return .noSuchName }
    return question.type == .srv ? finding : .records([])
  }

  /// SRV records of some ports, and the addresses of where they lead.
  private func services(
    _ question: DNSQuestion, _ target: Target, where isAsked: (NamedEndpoint.Port) -> Bool
  ) -> Finding {
    var found: [(name: DNSName, port: UInt16)] = []
    var additional: [DNSRecord] = []
    func add(_ name: DNSName, _ ports: [NamedEndpoint.Port], _ addresses: [IPAddress]) {
      let ports = ports.filter(isAsked)
      guard !ports.isEmpty else { return }
      found += ports.map { (name, $0.number) }
      additional += addresses.map {
        DNSRecord(name: name, ttlSeconds: Self.ttlSeconds, value: .address($0.bytes))
      }
    }
    if target.isHeadless {
      for endpoint in target.endpoints {
        guard let name = Self.name([endpoint.label], below: target.base) else { continue }
        add(name, endpoint.ports, [endpoint.address])
      }
    } else {
      add(target.base, target.ports, target.clusterIPs)
    }
    // All are equal; weights are shares of a hundred.
    let weight = UInt16(max(1, 100 / max(1, found.count)))
    var seen: Set<DNSRecord> = []
    return .records(
      found.map {
        record(
          question, .service(priority: 0, weight: weight, port: $0.port, target: $0.name))
      }.filter { seen.insert($0).inserted },
      additional: additional.filter { seen.insert($0).inserted })
  }
}
