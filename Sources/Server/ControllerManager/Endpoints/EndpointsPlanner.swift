import JSONDocument
import KubernetesClient
import KubernetesCore

/// The Endpoints object of a service. Pure.
enum EndpointsPlanner {
  static let overCapacity = "endpoints.kubernetes.io/over-capacity"
  private static let managedBy = "endpoints.kubernetes.io/managed-by"
  /// Upstream's maxCapacity.
  static let maximumAddresses = 1_000

  /// Whether an Endpoints object was made from a service, and not by hand.
  static func isOwn(_ endpoints: JSONValue) -> Bool { endpoints.meta.label(managedBy) != nil }

  /// Whether the controller was the last to write the addresses, according to `managedFields`.
  static func hasOwnAddresses(_ endpoints: JSONValue) -> Bool {
    let owners = endpoints.meta.managedFields.filter { $0.fieldsV1?["f:subsets"] != nil }
    return owners.map(\.manager) == ["kube-controller-manager"]
  }

  /// The object to write, or nil where `found` is so already.
  static func plan(service: JSONValue, pods: [JSONValue], found: JSONValue?) -> JSONValue? {
    let publishesAll = service.at("spec", "publishNotReadyAddresses")?.boolValue ?? false
    var endpoints = ServiceEndpoints.find(service, pods: pods)
      .filter { publishesAll || !$0.isTerminating }
    let isTruncated = endpoints.count > maximumAddresses
    if isTruncated {
      // Ready ones first, so that what is cut off is missed least.
      endpoints = Array(
        (endpoints.filter(\.isReady) + endpoints.filter { !$0.isReady }).prefix(maximumAddresses))
    }
    var groups: [[ServiceEndpoint.Port]: [ServiceEndpoint]] = [:]
    let needsNoPort =
      ServiceEndpoints.isHeadless(service) && CoreV1.Service(service).spec.ports.isEmpty
    for endpoint in endpoints where !endpoint.ports.isEmpty || needsNoPort {
      groups[endpoint.ports, default: []].append(endpoint)
    }
    let subsets = groups.sorted { text($0.key) < text($1.key) }.map { ports, members in
      subset(ports: ports, members: members)
    }
    var labels = service.meta.labels.dictionary
    labels[managedBy] = "endpoint-controller"
    labels[ServiceEndpoints.headlessLabel] = ServiceEndpoints.isHeadless(service) ? "" : nil
    var object: JSONValue =
      found ?? [
        "apiVersion": "v1", "kind": "Endpoints",
        "metadata": [
          "name": .string(service.meta.name), "namespace": .string(service.meta.namespace),
        ],
      ]
    object.set(JSONValue(strings: labels), at: "metadata", "labels")
    object.set(
      isTruncated ? "truncated" : nil, at: "metadata", "annotations", overCapacity)
    object["subsets"] = subsets.isEmpty ? nil : .array(subsets)
    if object == found { return nil }
    return object
  }

  private static func text(_ ports: [ServiceEndpoint.Port]) -> String {
    ports.map { "\($0.name) \($0.number) \($0.protocol)" }.joined(separator: ",")
  }

  private static func subset(ports: [ServiceEndpoint.Port], members: [ServiceEndpoint])
    -> JSONValue
  {
    func addresses(_ members: [ServiceEndpoint]) -> JSONValue? {
      members.isEmpty
        ? nil
        : .array(
          members.map { member in
            var address: JSONValue = ["ip": .string(member.address)]
            address["hostname"] = member.hostname.map { .string($0) }
            if !member.nodeName.isEmpty { address["nodeName"] = .string(member.nodeName) }
            address["targetRef"] = member.target
            return address
          })
    }
    var subset: JSONValue = [:]
    subset["addresses"] = addresses(members.filter(\.isReady))
    subset["notReadyAddresses"] = addresses(members.filter { !$0.isReady })
    if !ports.isEmpty {
      subset["ports"] = .array(
        ports.map { port in
          var object: JSONValue = [:]
          if !port.name.isEmpty { object["name"] = .string(port.name) }
          object["port"] = .int(port.number)
          object["protocol"] = .string(port.protocol)
          object["appProtocol"] = port.appProtocol.map { .string($0) }
          return object
        })
    }
    return subset
  }
}
