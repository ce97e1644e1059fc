import JSONDocument
import KubernetesClient
import KubernetesCore

/// The endpoints of the cluster's DNS: the nodes whose agents serve it. Pure.
enum DNSEndpointsPlanner {
  static let service = ObjectKey(namespace: "kube-system", name: "kube-dns")
  static let manager = "dns-controller.taffrail.dev"
  static let port = 53
  /// The API's bound for a slice.
  static let maximumEndpoints = 1_000

  /// Nil for a node that does not serve DNS.
  static func endpoint(_ node: JSONValue, family: IPFamily) -> JSONValue? {
    guard node.meta.annotation(NodeAnnotation.servesDNS) == "true",
      let address = CoreV1.Node(node).kubeletAddress(of: family)
    else { return nil }
    let isReady =
      CoreV1.Node(node).isReady && !node.meta.isBeingDeleted
    return [
      "addresses": [.string(address.description)],
      "conditions": [
        "ready": .bool(isReady), "serving": .bool(isReady), "terminating": false,
      ],
      "nodeName": .string(node.meta.name),
      "hints": ["forNodes": [["name": .string(node.meta.name)]]],
    ]
  }

  /// The slices there should be, in the order of their names. None where the Service is missing, or
  /// selects pods: then somebody else serves DNS.
  static func slices(service: JSONValue?, nodes: [JSONValue]) -> [JSONValue] {
    guard let service, !service.meta.isBeingDeleted, !ServiceEndpoints.isManaged(service) else {
      return []
    }
    let family = CoreV1.Service(service).primaryFamily
    let endpoints = nodes.sorted { $0.meta.name < $1.meta.name }
      .compactMap { endpoint($0, family: family) }
    let starts = stride(from: 0, to: max(1, endpoints.count), by: maximumEndpoints)
    return starts.enumerated().map { index, start in
      [
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
        "metadata": [
          "name": .string(index == 0 ? service.meta.name : "\(service.meta.name)-\(index + 1)"),
          "namespace": .string(service.meta.namespace),
          "labels": [
            "k8s-app": "kube-dns",
            EndpointSlicePlanner.serviceName: .string(service.meta.name),
            EndpointSlicePlanner.managedBy: .string(manager),
          ],
          "ownerReferences": [
            OwnerReference(controlledBy: service, apiVersion: "v1", kind: "Service").json
          ],
        ],
        "addressType": .string(family.rawValue),
        "endpoints": .array(Array(endpoints[start...].prefix(maximumEndpoints))),
        "ports": [
          ["name": "dns", "port": JSONValue(port), "protocol": "UDP"],
          ["name": "dns-tcp", "port": JSONValue(port), "protocol": "TCP"],
        ],
      ]
    }
  }
}
