import JSONDocument
import KubernetesClient
import KubernetesCore

/// The EndpointSlices of a service. Pure.
enum EndpointSlicePlanner {
  static let serviceName = "kubernetes.io/service-name"
  static let managedBy = "endpointslice.kubernetes.io/managed-by"
  static let manager = "endpointslice-controller.k8s.io"
  /// Upstream's default for endpoints in a slice.
  static let maximumEndpoints = 100

  struct Plan: Equatable {
    /// Without names: the caller chooses them.
    var create: [JSONValue] = []
    var update: [JSONValue] = []
    var delete: [JSONValue] = []

    /// What would come takes the place of what would go: those who watch never see the service without
    /// either.
    ///
    /// - Parameter owner: slices of a former one of the same name are left to go.
    func recycled(ownedBy owner: String) -> Plan {
      var plan = Plan(create: create, update: update)
      for old in delete {
        guard old.meta.ownerReferences.contains(where: { $0.uid == owner }),
          let position = plan.create.lastIndex(where: { $0["addressType"] == old["addressType"] })
        else {
          plan.delete.append(old)
          continue
        }
        let new = plan.create.remove(at: position)
        var changed = old
        for key in ["endpoints", "ports"] { changed[key] = new[key] }
        for key in ["labels", "annotations"] {
          changed.set(new.at("metadata", key), at: "metadata", key)
        }
        plan.update.append(changed)
      }
      return plan
    }
  }

  /// Endpoints stay in the slice where they are, gaps are filled next, then slices are added; so
  /// that one pod's change rewrites one slice.
  ///
  /// - Parameter zones: of nodes, by their names.
  static func plan(
    service: JSONValue, pods: [JSONValue], found: [JSONValue], zones: [String: String] = [:],
    hints: [IPFamily: TopologyHints] = [:]
  ) -> Plan {
    let families = CoreV1.Service(service).families
    let live = found.filter { !$0.meta.isBeingDeleted }.sorted { $0.meta.name < $1.meta.name }
    let types = families.map { JSONValue.string($0.rawValue) }
    var plan = Plan(delete: live.filter { !types.contains($0["addressType"] ?? .null) })
    for (family, type) in zip(families, types) {
      let shape = Shape(
        addressType: type, labels: labels(of: service),
        places: EndpointPlaces(service, zones: zones, allocated: hints[family]))
      distribute(
        ServiceEndpoints.find(service, pods: pods, family: family),
        over: live.filter { $0["addressType"] == type }, service: service, shape, into: &plan)
    }
    return plan.recycled(ownedBy: service.meta.uid)
  }

  /// Plans the slices of one family.
  private static func distribute(
    _ endpoints: [ServiceEndpoint], over found: [JSONValue], service: JSONValue, _ shape: Shape,
    into plan: inout Plan
  ) {
    let groups = Dictionary(grouping: endpoints, by: \.ports)
    var slices = Dictionary(grouping: found, by: ports(of:))
    for (ports, members) in groups {
      let list = portList(ports)
      let mine = slices.removeValue(forKey: list) ?? []
      fill(mine, with: members, ports: list, service: service, shape, into: &plan)
    }
    // One empty slice is kept: it tells that the service has no endpoints, rather than that nobody
    // has looked yet.
    if groups.isEmpty {
      if let kept = slices[[]]?.first {
        slices[[]]?.removeFirst()
        write(kept, endpoints: [], shape, into: &plan)
      } else {
        plan.create.append(slice(of: service, ports: .array([]), endpoints: [], shape))
      }
    }
    // Port lists that nothing has any more.
    plan.delete += slices.values.flatMap { $0 }.sorted { $0.meta.name < $1.meta.name }
  }

  /// A name that looks like any generated one, but is the same for one state of the service: where the
  /// informer has not shown yet what was made before, the second try fails instead of making it twice.
  static func name(of slice: JSONValue, service: String, besides taken: Set<String>) -> String {
    let content: JSONValue = [
      "service": .string(service), "endpoints": slice["endpoints"] ?? .null,
      "ports": slice["ports"] ?? .null,
    ]
    var attempt: Int64 = 0
    while true {
      let seed = PodTemplate.digest(content, salt: attempt)
      let name = NameSuffix.name(prefix: "\(service)-", seed: seed)
      if !taken.contains(name) { return name }
      attempt += 1
    }
  }

  /// What all slices of one family of a service have in common.
  private struct Shape {
    var addressType: JSONValue
    var labels: [String: String]
    var places: EndpointPlaces
  }

  private static func fill(
    _ slices: [JSONValue], with members: [ServiceEndpoint], ports: JSONValue, service: JSONValue,
    _ shape: Shape, into plan: inout Plan
  ) {
    var waiting: [String: ServiceEndpoint] = [:]
    for member in members { waiting[member.podUID] = member }
    var kept: [[ServiceEndpoint]] = slices.map { slice in
      (slice["endpoints"]?.arrayValue ?? []).compactMap { endpoint in
        endpoint.at("targetRef", "uid")?.stringValue.flatMap { waiting.removeValue(forKey: $0) }
      }
    }
    var rest = members.filter { waiting[$0.podUID] != nil }[...]
    for position in kept.indices {
      let room = max(0, maximumEndpoints - kept[position].count)
      kept[position] += rest.prefix(room)
      rest = rest.dropFirst(room)
    }
    for (slice, endpoints) in zip(slices, kept) {
      if endpoints.isEmpty {
        plan.delete.append(slice)
      } else {
        write(slice, endpoints: endpoints, shape, into: &plan)
      }
    }
    while !rest.isEmpty {
      plan.create.append(
        slice(of: service, ports: ports, endpoints: Array(rest.prefix(maximumEndpoints)), shape))
      rest = rest.dropFirst(maximumEndpoints)
    }
  }

  private static func write(
    _ slice: JSONValue, endpoints: [ServiceEndpoint], _ shape: Shape, into plan: inout Plan
  ) {
    var object = slice
    object["endpoints"] = .array(endpoints.map { endpoint($0, shape.places) })
    if slice["endpoints"] == nil, endpoints.isEmpty { object["endpoints"] = nil }
    if slice["endpoints"]?.isNull == true, endpoints.isEmpty { object["endpoints"] = .null }
    object.set(JSONValue(strings: shape.labels), at: "metadata", "labels")
    if object != slice { plan.update.append(object) }
  }

  private static func labels(of service: JSONValue) -> [String: String] {
    var labels = service.meta.labels.dictionary
    labels[serviceName] = service.meta.name
    labels[managedBy] = manager
    labels[ServiceEndpoints.headlessLabel] = ServiceEndpoints.isHeadless(service) ? "" : nil
    return labels
  }

  private static func slice(
    of service: JSONValue, ports: JSONValue, endpoints: [ServiceEndpoint], _ shape: Shape
  ) -> JSONValue {
    [
      "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
      "metadata": [
        "generateName": .string("\(service.meta.name)-"),
        "namespace": .string(service.meta.namespace), "labels": JSONValue(strings: shape.labels),
        "ownerReferences": [
          OwnerReference(controlledBy: service, apiVersion: "v1", kind: "Service").json
        ],
      ],
      "addressType": shape.addressType,
      "endpoints": .array(endpoints.map { endpoint($0, shape.places) }),
      "ports": ports,
    ]
  }

  /// What slices with the same ports have in common: without any, the API says null.
  static func ports(of slice: JSONValue) -> JSONValue { .array(slice["ports"]?.arrayValue ?? []) }

  private static func portList(_ ports: [ServiceEndpoint.Port]) -> JSONValue {
    .array(
      ports.map { port in
        var object: JSONValue = [
          "name": .string(port.name), "port": .int(port.number), "protocol": .string(port.protocol),
        ]
        object["appProtocol"] = port.appProtocol.map { .string($0) }
        return object
      })
  }

  private static func endpoint(_ endpoint: ServiceEndpoint, _ places: EndpointPlaces)
    -> JSONValue
  {
    var object: JSONValue = [
      "addresses": [.string(endpoint.address)],
      "conditions": [
        "ready": .bool(endpoint.isReady), "serving": .bool(endpoint.isServing),
        "terminating": .bool(endpoint.isTerminating),
      ],
    ]
    object["hostname"] = endpoint.hostname.map { .string($0) }
    object["targetRef"] = endpoint.target
    if !endpoint.nodeName.isEmpty { object["nodeName"] = .string(endpoint.nodeName) }
    object["zone"] = places.zone(of: endpoint).map { .string($0) }
    object["hints"] = places.hints(for: endpoint)
    return object
  }
}
