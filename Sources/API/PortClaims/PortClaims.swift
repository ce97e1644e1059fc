import JSONDocument
import KubernetesCore

/// The ports that a load balancer holds, where `status.loadBalancer` does not show them: on which
/// hosts it has a floating address, and which addresses it keeps while its pods are away. Pure.
///
/// They are the message of a condition, because those who may edit a Service may not write its
/// status: `TCP/443,TCP/80 of 192.0.2.9 on 10.0.0.1,10.0.0.2; TCP/443,TCP/80 of 10.0.0.2`.
package struct PortClaims: Sendable, Equatable {
  /// An internal address, or an external address on one host.
  package struct Place: Sendable, Hashable {
    package var address: String
    /// The host's internal address in the family of `address`; nil if that is `address` itself.
    package var host: String?

    package init(_ address: String, on host: String? = nil) {
      self.address = address
      self.host = host
    }
  }

  package static let conditionType: String = "taffrail.dev/PortsHeld"
  /// The limit of a condition's message.
  private static let maximumBytes: Int = 32_768

  /// Ports such as `TCP/80`; never an empty set.
  package private(set) var ports: [Place: Set<String>] = [:]
  private var hosts: [String: Set<String>] = [:]

  package init() {}

  /// Reads the claims of a Service. Text in another form is ignored.
  package init(of service: CoreV1.Service) {
    let condition = service.status.conditions.first { $0.type == Self.conditionType }
    for group in (condition?.message ?? "").split(separator: ";") {
      let lists = group.split(separator: " ").map { $0.split(separator: ",").map(String.init) }
      if lists.count == 3, lists[1] == ["of"] {
        for address in lists[2] { insert(lists[0], at: Place(address)) }
      } else if lists.count == 5, lists[1] == ["of"], lists[2].count == 1, lists[3] == ["on"] {
        for host in lists[4] { insert(lists[0], at: Place(lists[2][0], on: host)) }
      }
    }
  }

  /// Returns the name of a port in a claim.
  package static func name(_ transport: String, _ number: Int64?) -> String {
    "\(transport.isEmpty ? "TCP" : transport)/\(number ?? 0)"
  }

  /// The external addresses that have a claim.
  package var externalAddresses: some Collection<String> { hosts.keys }

  /// Returns the number of hosts with a claim on an external address.
  package func hostCount(of address: String) -> Int { hosts[address]?.count ?? 0 }

  /// Whether a host may forward a port of an external address. One without claims has no limits.
  package func allows(_ port: String, at place: Place) -> Bool {
    hosts[place.address] == nil || ports[place]?.contains(port) == true
  }

  package mutating func insert(_ claimed: [String], at place: Place) {
    guard !claimed.isEmpty else { return }
    ports[place, default: []].formUnion(claimed)
    if let host = place.host { hosts[place.address, default: []].insert(host) }
  }

  /// The condition for these claims; nil without any. Claims beyond its limit are left out, those
  /// on floating addresses last.
  package var condition: JSONValue? {
    guard !ports.isEmpty else { return nil }
    var items: [(rank: Int, group: String, member: String)] = ports.map { place, ports in
      let list = ports.sorted().joined(separator: ",")
      guard let host = place.host else { return (2, "\(list) of ", place.address) }
      return (hostCount(of: place.address) > 1 ? 0 : 1, "\(list) of \(place.address) on ", host)
    }
    items.sort { $0 < $1 }
    var (message, group, isComplete) = ("", "", true)
    for item in items {
      let start = item.group == group ? "," : (message.isEmpty ? "" : "; ") + item.group
      isComplete = message.utf8.count + (start + item.member).utf8.count <= Self.maximumBytes
      guard isComplete else { break }
      message += start + item.member
      group = item.group
    }
    return [
      "type": .string(Self.conditionType), "status": "True",
      "reason": isComplete ? "Listed" : "ListedInPart", "message": .string(message),
    ]
  }
}
