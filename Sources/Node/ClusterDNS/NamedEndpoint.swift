import JSONDocument
import KubernetesCore

/// An endpoint of a service that names lead to.
struct NamedEndpoint: Sendable, Hashable, Comparable {
  struct Port: Sendable, Hashable {
    var name: String
    /// `tcp`, `udp` or `sctp`.
    var transport: String
    var number: UInt16

    /// - Parameter json: of a Service or of an EndpointSlice.
    init?(_ json: JSONValue) {
      guard let number = json["port"]?.intValue, let number = UInt16(exactly: number), number > 0
      else { return nil }
      name = json["name"]?.stringValue ?? ""
      transport = (json["protocol"]?.stringValue ?? "TCP").lowercased()
      self.number = number
    }
  }

  var address: IPAddress
  /// Its own label in front of the service's name: the hostname, or else the address with dashes.
  var label: String
  var hasHostname: Bool
  var ports: [Port]

  /// The ready endpoints of some slices; those of one address but other ports are several.
  static func ready(in slices: [JSONValue]) -> [NamedEndpoint] {
    var found: Set<NamedEndpoint> = []
    for slice in slices {
      let ports = (slice["ports"]?.arrayValue ?? []).compactMap(Port.init)
      for endpoint in slice["endpoints"]?.arrayValue ?? []
      where endpoint.at("conditions", "ready")?.boolValue ?? true {
        let hostname = endpoint["hostname"]?.stringValue ?? ""
        for text in endpoint["addresses"]?.arrayValue ?? [] {
          guard let text = text.stringValue, let address = IPAddress(text) else { continue }
          let dashed = String(text.map { $0 == "." || $0 == ":" ? "-" : $0 })
          found.insert(
            NamedEndpoint(
              address: address, label: hostname.isEmpty ? dashed : hostname,
              hasHostname: !hostname.isEmpty, ports: ports))
        }
      }
    }
    return found.sorted()
  }

  static func < (left: NamedEndpoint, right: NamedEndpoint) -> Bool {
    if left.address != right.address {
      return left.address.bytes.lexicographicallyPrecedes(right.address.bytes)
    }
    return (left.label, left.ports.first?.number ?? 0) < (
      right.label, right.ports.first?.number ?? 0
    )
  }
}
