import JSONDocument
import KubernetesCore

extension ServiceTable {
  /// The node that a table is for.
  struct Place {
    var node: String
    /// Nil: the node is in none.
    var zone: String?
    var family: IPFamily
  }
}

/// Which endpoints of a service's port the clients of one node get. Pure.
struct EndpointChoice: Sendable, Hashable {
  typealias Endpoint = ServiceTable.Endpoint

  /// With the traffic policy `Cluster`. Sorted, as is `local`.
  var cluster: [Endpoint] = []
  /// With the traffic policy `Local`.
  var local: [Endpoint] = []
  /// Addresses on this node that are ready, whatever clients get.
  var localReady: Set<String> = []
  /// The endpoints that keep their UDP flows, regardless of hints and traffic policies.
  var serving: Set<Endpoint> = []

  /// Whether a client anywhere gets an endpoint. `cluster` is never empty then.
  var isAnywhere: Bool { !cluster.isEmpty }

  /// Ready endpoints; where there is none, those that still serve while they terminate, for either
  /// policy by itself (KEP-1669). Of the ready ones of the cluster, those that this node is hinted at,
  /// or else those for its zone, as long as every one is for some node or zone (KEP-3015, KEP-2433).
  ///
  /// - Parameter slices: of the service.
  init(
    _ slices: [JSONValue], portName: String, transport: String, _ place: ServiceTable.Place
  ) {
    var ready: Set<Endpoint> = []
    var leaving: Set<Endpoint> = []
    var nodes = Hints("forNodes", for: place.node)
    var zones = Hints("forZones", for: place.zone)
    for slice in slices {
      let numbers = Self.numbers(slice, portName: portName, transport: transport)
      if numbers.isEmpty { continue }
      for endpoint in slice["endpoints"]?.arrayValue ?? [] {
        func condition(_ name: String, default assumed: Bool) -> Bool {
          endpoint.at("conditions", name)?.boolValue ?? assumed
        }
        // More addresses than one are the same endpoint's: upstream's proxy takes the first.
        guard let text = endpoint["addresses"]?.arrayValue?.first?.stringValue,
          let address = place.family.address(text)
        else { continue }
        let isLocal = endpoint["nodeName"]?.stringValue == place.node
        let found = numbers.map { Endpoint(address: address, port: $0, isLocal: isLocal) }
        if condition("serving", default: true) { serving.formUnion(found) }
        if condition("ready", default: true) {
          serving.formUnion(found)
          ready.formUnion(found)
          nodes.add(endpoint, found)
          zones.add(endpoint, found)
        } else if condition("serving", default: true), condition("terminating", default: false) {
          leaving.formUnion(found)
        }
      }
    }
    cluster = (nodes.endpoints ?? zones.endpoints ?? (ready.isEmpty ? leaving : ready)).sorted()
    let localReady = ready.filter(\.isLocal)
    local = (localReady.isEmpty ? leaving.filter(\.isLocal) : localReady).sorted()
    self.localReady = Set(localReady.map(\.address))
  }

  /// Adds the local DNS server, which serves its node's pods even while the Node is not ready.
  mutating func include(_ dns: DNSFailover?) {
    guard let server = dns?.local else { return }
    serving.insert(server)
    if cluster.isEmpty { cluster = [server] }
  }

  /// What the service's port is called on its endpoints.
  private static func numbers(_ slice: JSONValue, portName: String, transport: String) -> Set<Int> {
    Set(
      (slice["ports"]?.arrayValue ?? []).compactMap { port in
        guard (port["name"]?.stringValue ?? "") == portName,
          (port["protocol"]?.stringValue ?? "TCP").lowercased() == transport,
          let number = port["port"]?.intValue, (1...65535).contains(number)
        else { return nil }
        return Int(number)
      })
  }

  /// The endpoints that are meant for one place, of one kind of places.
  private struct Hints {
    private let key: String
    private let name: String?
    private var mine: Set<Endpoint> = []
    private var isEachHinted = true

    init(_ key: String, for name: String?) {
      self.key = key
      self.name = name
    }

    mutating func add(_ endpoint: JSONValue, _ values: [Endpoint]) {
      let places = endpoint.at("hints", key)?.arrayValue ?? []
      if places.isEmpty { isEachHinted = false }
      if let name, places.contains(where: { $0["name"]?.stringValue == name }) {
        mine.formUnion(values)
      }
    }

    /// Nil where hints are not to be followed.
    var endpoints: Set<Endpoint>? { isEachHinted && !mine.isEmpty ? mine : nil }
  }
}
