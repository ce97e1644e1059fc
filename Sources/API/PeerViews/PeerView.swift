import JSONDocument
import KubernetesCore

/// A read-only view of a resource with only the fields that other nodes need. Pure.
///
/// Each field keeps its path, so the same code reads a reduced object and a whole one.
package enum PeerView: String, Sendable, CaseIterable {
  /// Addresses, pod ranges and overlay settings, for routes.
  case nodes
  /// Labels, addresses and named ports, for NetworkPolicies.
  case pods
  /// Labels, for NetworkPolicies.
  case namespaces
  /// All but the references to pods, for the service proxy and DNS.
  case endpointSlices = "endpointslices"

  /// The API group of the views. Discovery does not list it.
  package static let group: String = "peers.taffrail.dev"
  package static let version: String = "v1"
  /// The entry in `status.declaredFeatures` of a node that reads the views.
  package static let nodeFeature: String = "TaffrailPeerViews"

  private static let overlayAnnotations: [String] = [
    NodeAnnotation.hostNetwork, NodeAnnotation.secondaryHostNetwork, NodeAnnotation.wireGuardKey,
    NodeAnnotation.fixedPodRange, NodeAnnotation.forcesVXLAN,
  ]
  private static let triggerAnnotation: String = "endpoints.kubernetes.io/last-change-trigger-time"
  private static let podIPPath: [[UInt8]] = [Array("status".utf8), Array("podIP".utf8)]

  /// Returns nil for a resource that is no view.
  package init?(_ resource: GroupVersionResource) {
    guard resource.group == Self.group, resource.version == Self.version else { return nil }
    self.init(rawValue: resource.resource)
  }

  package var resource: GroupVersionResource {
    GroupVersionResource(group: Self.group, version: Self.version, resource: rawValue)
  }

  /// The resource with the whole objects.
  package var source: GroupVersionResource {
    self == .endpointSlices ? .endpointSlices : GroupVersionResource(resource: rawValue)
  }

  /// Whether every node watches the whole view. Such a watch may skip superseded versions.
  package var isBroadcast: Bool { self == .nodes || self == .endpointSlices }

  package var kind: String {
    switch self {
    case .nodes: "Node"
    case .pods: "Pod"
    case .namespaces: "Namespace"
    case .endpointSlices: "EndpointSlice"
    }
  }

  /// Returns the view's fields of an object, without its `resourceVersion` and with `metadata`
  /// first; nil for an object outside the view.
  package func reduce(_ object: JSONValue) -> JSONValue? {
    switch self {
    case .nodes: Self.reduce(CoreV1.Node(object))
    case .pods: Self.reduce(CoreV1.Pod(object))
    case .namespaces: ["metadata": Self.members(of: object.meta.json, "name", "labels")]
    case .endpointSlices: Self.reduce(DiscoveryV1.EndpointSlice(object))
    }
  }

  /// Reduces a stored object. A pod without an address is not parsed.
  ///
  /// - Parameter sample: The last parsed object, whose equal parts are reused.
  package func reduce(stored bytes: [UInt8], sample: inout JSONValue) -> JSONValue? {
    if self == .pods, JSONScan.range(of: Self.podIPPath, in: bytes) == nil { return nil }
    guard let object = try? JSONValue(parsing: bytes, like: sample) else { return nil }
    sample = object
    return reduce(object)
  }

  private static func reduce(_ slice: DiscoveryV1.EndpointSlice) -> JSONValue {
    var metadata = members(of: slice.metadata.json, "name", "namespace", "labels")
    if let trigger = slice.metadata.annotation(triggerAnnotation) {
      metadata.set(.string(trigger), at: "annotations", triggerAnnotation)
    }
    let endpoints = slice.endpoints.map {
      members(of: $0.json, "addresses", "conditions", "hostname", "nodeName", "zone", "hints")
    }
    return [
      "metadata": metadata, "addressType": .string(slice.addressType),
      "ports": .array(slice.ports.map(\.json)), "endpoints": .array(endpoints),
    ]
  }

  private static func reduce(_ node: CoreV1.Node) -> JSONValue {
    var metadata = members(of: node.metadata.json, "name", "creationTimestamp")
    for key in overlayAnnotations {
      guard let value = node.metadata.annotation(key) else { continue }
      metadata.set(.string(value), at: "annotations", key)
    }
    var status = CoreV1.NodeStatus()
    status.addresses = node.status.addresses.filter { IPAddress($0.address) != nil }
    // The version identifies an upstream kubelet, which sets no annotation.
    if node.metadata.annotation(NodeAnnotation.hostNetwork) == nil {
      status.nodeInfo.kubeletVersion = node.status.nodeInfo.kubeletVersion
    }
    return [
      "metadata": metadata, "spec": members(of: node.spec.json, "podCIDR", "podCIDRs"),
      "status": status.json,
    ]
  }

  private static func reduce(_ pod: CoreV1.Pod) -> JSONValue? {
    // Another pod may already have the address of one that has ended.
    guard !pod.usesHostNetwork, !pod.isTerminal, !pod.status.podIP.isEmpty else { return nil }
    let sidecars = pod.spec.initContainers.filter { $0.restartPolicy == "Always" }
    let ports = (pod.spec.containers + sidecars).flatMap(\.ports).filter { !$0.name.isEmpty }
      .map { members(of: $0.json, "name", "containerPort", "protocol") }
    var reduced: JSONValue = [
      "metadata": members(of: pod.metadata.json, "name", "namespace", "uid", "labels"),
      "status": members(of: pod.status.json, "podIP", "podIPs"),
    ]
    if !ports.isEmpty { reduced["spec"] = ["containers": [["ports": .array(ports)]]] }
    return reduced
  }

  private static func members(of object: JSONValue, _ keys: String...) -> JSONValue {
    .object(JSONObject(keys.compactMap { key in object[key].map { (key, $0) } }))
  }
}
