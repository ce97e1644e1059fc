import JSONDocument
import Keyspace
import KubernetesCore

/// Where a Service is reached: the ready endpoints behind one of its ports. Pure.
struct ServiceEndpoints: Sendable, Hashable {
  struct Endpoint: Sendable, Hashable {
    var address: String
    var port: Int
    /// The Pod that it says to be; nil for an endpoint that is none.
    var pod: JSONValue?
    var nodeName: String = ""

    /// `ADDRESS:PORT`, with an IPv6 address in brackets.
    var authority: String { "\(IPAddress(address)?.urlHost ?? address):\(port)" }
  }

  var ready: [Endpoint] = []

  /// - Parameter port: the name of the Service's port; empty for one without a name.
  /// - Parameter service: If it has ready endpoints of its primary family, only those are used.
  init(slices: [JSONValue], port: String, of service: JSONValue = [:]) {
    // A name may resolve to an address that validation rejects in a slice, such as loopback.
    for slice in slices where slice["addressType"] != "FQDN" {
      let number = slice["ports"]?.arrayValue?.first {
        ($0["name"]?.stringValue ?? "") == port
      }?["port"]?.intValue
      guard let number, (1...65535).contains(number) else { continue }
      for endpoint in slice["endpoints"]?.arrayValue ?? []
      where endpoint.at("conditions", "ready")?.boolValue ?? true {
        for address in endpoint.texts("addresses").prefix(1) {
          let target = endpoint["targetRef"]
          ready.append(
            Endpoint(
              address: address, port: Int(number), pod: target?["kind"] == "Pod" ? target : nil,
              nodeName: DiscoveryV1.Endpoint(endpoint).nodeName))
        }
      }
    }
    let family = CoreV1.Service(service).spec.ipFamilies.first
    let primary = ready.filter { IPAddress($0.address)?.family.rawValue == family }
    if !primary.isEmpty { ready = primary }
  }

  /// The name of the port that a request names or numbers; nil where the Service has no port of
  /// that number.
  static func portName(_ asked: String, of service: JSONValue) -> String? {
    guard let number = Int64(asked) else { return asked }
    let port = service.at("spec", "ports")?.arrayValue?.first { $0["port"]?.intValue == number }
    return port.map { $0["name"]?.stringValue ?? "" }
  }
}

extension Registry {
  /// Whether an endpoint is a pod of the namespace that has its address. Who may write EndpointSlices
  /// must not have this server reach whatever it can.
  func isPod(_ endpoint: ServiceEndpoints.Endpoint, namespace: String) throws(APIStatus) -> Bool {
    guard let target = endpoint.pod, target["namespace"]?.stringValue == namespace,
      let name = target["name"]?.stringValue
    else { return false }
    let key = key(try resource(.pods), namespace: namespace, name: name)
    guard let entry = store.current().get(key) else { return false }
    let addresses = try ObjectCodec.parse(entry.value, key: key).at("status", "podIPs")?.arrayValue
    guard let address = IPAddress(endpoint.address) else { return false }
    return addresses?.contains { IPAddress($0["ip"]?.stringValue ?? "") == address } ?? false
  }

  /// The EndpointSlices of a Service, as this replica knows them.
  func endpointSlices(of service: String, namespace: String) throws(APIStatus) -> [JSONValue] {
    let info = try resource(.endpointSlices)
    var slices: [JSONValue] = []
    for entry in store.current().entries(prefix: prefix(info, namespace: namespace)) {
      let slice = try ObjectCodec.parse(entry.value, key: entry.key)
      if slice.meta.labels["kubernetes.io/service-name"] == service {
        slices.append(slice)
      }
    }
    return slices
  }
}
