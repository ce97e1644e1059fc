import KubernetesCore

/// The names of the setting `dns.hosts`, for lookups in both directions.
struct HostEntries: Sendable {
  private(set) var addresses: [DNSName: [IPAddress]] = [:]
  private(set) var names: [IPAddress: [DNSName]] = [:]

  init(_ hosts: [String: [IPAddress]]) {
    for (text, found) in hosts {
      guard let name = DNSName(text) else { continue }
      addresses[name] = found
      for address in found { names[address, default: []].append(name) }
    }
  }
}
