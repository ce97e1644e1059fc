import JSONDocument
import KubernetesClient
import KubernetesCore

/// The EndpointSlices that show an Endpoints object which somebody wrote by hand. Pure.
enum MirroredSlices {
  static let manager = "endpointslicemirroring-controller.k8s.io"
  static let skipLabel = "endpointslice.kubernetes.io/skip-mirror"
  /// Upstream's bound for the addresses of one subset.
  static let maximumAddresses = 1_000

  /// Whether an Endpoints object is anybody's but a controller's.
  static func isMirrored(_ endpoints: JSONValue, service: JSONValue?) -> Bool {
    guard let service else { return false }
    return endpoints.meta.label(skipLabel) != "true"
      && endpoints.meta.annotation("control-plane.alpha.kubernetes.io/leader") == nil
      && service.at("spec", "selector")?.objectValue?.isEmpty ?? true
  }

  private struct Group: Hashable {
    var type: String
    var ports: JSONValue
  }

  static func plan(endpoints: JSONValue, found: [JSONValue]) -> EndpointSlicePlanner.Plan {
    var groups: [Group: [JSONValue]] = [:]
    for subset in endpoints["subsets"]?.arrayValue ?? [] {
      let ports = JSONValue.array((subset["ports"]?.arrayValue ?? []).map(port))
      let all =
        (subset["addresses"]?.arrayValue ?? []).map { ($0, true) }
        + (subset["notReadyAddresses"]?.arrayValue ?? []).map { ($0, false) }
      for (address, isReady) in all.prefix(maximumAddresses) {
        let type = address["ip"]?.stringValue?.contains(":") == true ? "IPv6" : "IPv4"
        groups[Group(type: type, ports: ports), default: []]
          .append(endpoint(address, isReady: isReady))
      }
    }
    var labels = endpoints.meta.labels.dictionary
    labels[EndpointSlicePlanner.serviceName] = endpoints.meta.name
    labels[EndpointSlicePlanner.managedBy] = manager
    var annotations = endpoints.meta.annotations.dictionary
    for name in ["kubectl.kubernetes.io/last-applied-configuration", TriggerTimes.annotation] {
      annotations[name] = nil
    }
    var plan = EndpointSlicePlanner.Plan()
    for slice in found.sorted(by: { $0.meta.name < $1.meta.name })
    where !slice.meta.isBeingDeleted {
      let group = Group(
        type: slice["addressType"]?.stringValue ?? "",
        ports: EndpointSlicePlanner.ports(of: slice))
      guard let members = groups.removeValue(forKey: group) else {
        plan.delete.append(slice)
        continue
      }
      var changed = slice
      changed["endpoints"] = .array(members)
      changed.set(JSONValue(strings: labels), at: "metadata", "labels")
      changed.set(
        annotations.isEmpty ? nil : JSONValue(strings: annotations), at: "metadata", "annotations")
      if changed == slice { continue }
      changed.set(nil, at: "metadata", "generateName")
      plan.update.append(changed)
    }
    for (group, members) in groups {
      var metadata: JSONValue = [
        "generateName": .string("\(endpoints.meta.name)-"),
        "namespace": .string(endpoints.meta.namespace), "labels": JSONValue(strings: labels),
        "ownerReferences": [
          OwnerReference(controlledBy: endpoints, apiVersion: "v1", kind: "Endpoints").json
        ],
      ]
      if !annotations.isEmpty { metadata["annotations"] = JSONValue(strings: annotations) }
      plan.create.append([
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata,
        "addressType": .string(group.type), "endpoints": .array(members), "ports": group.ports,
      ])
    }
    return plan.recycled(ownedBy: endpoints.meta.uid)
  }

  private static func port(_ port: JSONValue) -> JSONValue {
    var mirrored: JSONValue = [
      "name": port["name"] ?? "", "port": port["port"] ?? 0, "protocol": port["protocol"] ?? "TCP",
    ]
    mirrored["appProtocol"] = port["appProtocol"]
    return mirrored
  }

  private static func endpoint(_ address: JSONValue, isReady: Bool) -> JSONValue {
    let text = ServiceEndpoints.canonical(address["ip"]?.stringValue ?? "")
    var endpoint: JSONValue = [
      "addresses": [.string(text)], "conditions": ["ready": .bool(isReady)],
    ]
    for key in ["hostname", "targetRef", "nodeName"] { endpoint[key] = address[key] }
    return endpoint
  }
}
