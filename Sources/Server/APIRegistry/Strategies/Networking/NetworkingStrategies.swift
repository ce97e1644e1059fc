import JSONDocument
import KubernetesCore

final class EndpointSliceStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  // Only v1beta1 could write the topology.
  let disabledFields: [[String]] = [["endpoints", "*", "deprecatedTopology"]]
  let nullableLists: [[String]] = [["endpoints"], ["ports"]]

  /// Counts labels, because they assign the slice to a Service.
  func changesDesiredState(_ new: JSONValue, old: JSONValue, _ info: ResourceInfo) -> Bool {
    new.meta.labels.dictionary != old.meta.labels.dictionary
  }

  func warnings(for slice: JSONValue, old: JSONValue?) -> [String] {
    // The address type is immutable, so its deprecation is reported on create only.
    old != nil && slice["addressType"] == "FQDN" ? [] : ObjectWarnings.endpointSlice(slice)
  }
}

final class IngressStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration

  func warnings(for ingress: JSONValue, old: JSONValue?) -> [String] {
    guard old == nil, ingress.meta.annotations["kubernetes.io/ingress.class"] != nil,
      ingress.at("spec", "ingressClassName") == nil
    else { return [] }
    return [
      "annotation \"kubernetes.io/ingress.class\" is deprecated, please use "
        + "'spec.ingressClassName' instead"
    ]
  }

  func statusWarnings(for ingress: JSONValue) -> [String] {
    ObjectWarnings.loadBalancerStatus(ingress["status"])
  }
}

final class NetworkPolicyStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration

  func warnings(for policy: JSONValue, old: JSONValue?) -> [String] {
    ObjectWarnings.networkPolicy(policy)
  }
}
