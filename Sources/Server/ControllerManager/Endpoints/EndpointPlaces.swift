import JSONDocument
import KubernetesClient

/// Where the endpoints of a service are, and which clients they are for, as its `trafficDistribution`
/// asks (KEP-4444, KEP-3015). Pure.
struct EndpointPlaces {
  static let zoneLabel = "topology.kubernetes.io/zone"

  private let zones: [String: String]
  private let prefersZone: Bool
  private let prefersNode: Bool
  private let allocated: TopologyHints?

  /// - Parameter zones: of nodes, by their names.
  /// - Parameter allocated: The hints of `topology-mode: Auto`, which override `trafficDistribution`.
  init(_ service: JSONValue, zones: [String: String], allocated: TopologyHints? = nil) {
    self.zones = zones
    self.allocated = allocated
    let wanted = service.at("spec", "trafficDistribution")?.stringValue
    prefersNode = wanted == "PreferSameNode"
    prefersZone = prefersNode || wanted == "PreferSameZone" || wanted == "PreferClose"
  }

  func zone(of endpoint: ServiceEndpoint) -> String? { zones[endpoint.nodeName] }

  /// Nil: it is for all.
  func hints(for endpoint: ServiceEndpoint) -> JSONValue? {
    guard endpoint.isReady else { return nil }
    if let allocated {
      return allocated.zones[endpoint.podUID].map { ["forZones": [["name": .string($0)]]] }
    }
    var hints: JSONValue = [:]
    if prefersZone, let zone = zone(of: endpoint) {
      hints["forZones"] = [["name": .string(zone)]]
    }
    if prefersNode, !endpoint.nodeName.isEmpty {
      hints["forNodes"] = [["name": .string(endpoint.nodeName)]]
    }
    return hints == [:] ? nil : hints
  }
}
