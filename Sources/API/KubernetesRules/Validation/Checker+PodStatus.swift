import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What a node's agent and others report of a pod.
extension Validation.Checker {
  mutating func podStatus() {
    let annotations = object.at("metadata", "annotations")
    if let old, annotations != old.at("metadata", "annotations") {
      podAnnotationsUpdate(old)
      podAnnotations(annotations, object["spec"], "metadata.annotations")
    }
    let status = object["status"]
    for (index, condition) in (status?["conditions"]?.arrayValue ?? []).enumerated() {
      let type = condition["type"]?.stringValue ?? ""
      // Upstream writes this field's name as its own code does.
      add(
        NameRules.qualifiedName(type), "status.conditions[\(index)].Type", .string(type))
      generation(condition["observedGeneration"], "status.conditions[\(index)]")
    }
    generation(status?["observedGeneration"], "status")
    nominatedNode(status?["nominatedNodeName"])
    let now = status?["qosClass"]
    if let old, now != old.at("status", "qosClass") {
      add(.invalid("status.qosClass", now, "field is immutable"))
    }
    addresses(status?["podIPs"], "status.podIPs")
    if let first = status?["hostIPs"]?[0]?["ip"],
      first.stringValue ?? "" != status?["hostIP"]?.stringValue ?? ""
    {
      add(.invalid("status.hostIPs[0].ip", first, "must be equal to `hostIP`"))
    }
    addresses(status?["hostIPs"], "status.hostIPs")
    claimStatuses(status?["resourceClaimStatuses"], "status.resourceClaimStatuses")
    extendedResources(
      status?["extendedResourceClaimStatus"], "status.extendedResourceClaimStatus")
    let lists = [
      ("containers", "containerStatuses"), ("initContainers", "initContainerStatuses"),
      ("ephemeralContainers", "ephemeralContainerStatuses"),
    ]
    for (list, statuses) in lists
    where status?[statuses] != nil || old?.at("status", statuses) != nil {
      // Few statuses say anything for which the specification would have to be looked at.
      let spec = object["spec"]
      lazy var containers = (spec?[list]?.arrayValue ?? []).byName
      for (index, status) in (status?[statuses]?.arrayValue ?? []).enumerated() {
        let place = "status.\(statuses)[\(index)]"
        user(of: status, place)
        let devices = status["allocatedResourcesStatus"]?.arrayValue ?? []
        if list == "ephemeralContainers", !devices.isEmpty {
          add(
            .forbidden(
              "\(place).allocatedResourcesStatus", "must not be specified in container status"))
          continue
        }
        for (position, device) in devices.enumerated() {
          health(
            of: device, in: containers[status["name"]?.stringValue ?? ""],
            "\(place).allocatedResourcesStatus[\(position)]")
        }
      }
      restarts(of: containers, statuses)
    }
  }

  private mutating func generation(_ value: JSONValue?, _ field: @autoclosure () -> String) {
    guard let number = value?.intValue, number < 0 else { return }
    add(.invalid("\(field()).observedGeneration", value, "must be a non-negative integer"))
  }

  /// One address of each family at most.
  private mutating func addresses(_ value: JSONValue?, _ field: String) {
    let texts = (value?.arrayValue ?? []).map { $0["ip"]?.stringValue ?? "" }
    for (index, text) in texts.enumerated() {
      address(.string(text), "\(field)[\(index)]")
    }
    guard texts.count > 1 else { return }
    let addresses = texts.map { IPAddress($0) }
    if let index = addresses.firstIndex(of: nil) {
      add(
        FieldError(
          .internalError, field,
          "failed to check for dual stack with error:invalid IP[\(index)]: \(texts[index])"))
    } else if texts.count == 2, addresses[0]?.isIPv6 != addresses[1]?.isIPv6 {
      return
    }
    add(
      .invalid(
        field, HeldForm.of(value?.arrayValue ?? [], "core.v1.PodIP"),
        "may specify no more than one IP for each IP family"))
  }

  private mutating func claimStatuses(_ value: JSONValue?, _ field: String) {
    guard let value else { return }
    let claims = Set(
      (self.value("spec.resourceClaims")?.arrayValue ?? []).compactMap { $0["name"] })
    var seen: Set<JSONValue> = []
    for (index, status) in (value.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)].name"
      let name = status["name"] ?? ""
      if !claims.contains(name) {
        add(.invalid(place, name, "must match the name of an entry in `spec.resourceClaims`"))
      }
      if !seen.insert(name).inserted { add(.duplicate(place, name)) }
      if let claim = status["resourceClaimName"]?.stringValue {
        add(
          NameRules.dns1123Subdomain(claim), "\(field)[\(index)].resourceClaimName",
          .string(claim))
      }
    }
  }

  /// Where a pod may run one day; who has a node already needs no other.
  private mutating func nominatedNode(_ value: JSONValue?) {
    let field = "status.nominatedNodeName"
    guard let node = value?.stringValue, !node.isEmpty,
      value != old?.at("status", "nominatedNodeName")
    else { return }
    add(NameRules.dns1123Subdomain(node), field, value)
    if !(old?.at("spec", "nodeName")?.stringValue ?? "").isEmpty {
      add(.forbidden(field, "may not be set on pods that are already bound to a node"))
    }
  }

  /// Devices that containers asked for as resources, and the claim by which they have them
  /// (KEP-5004).
  private mutating func extendedResources(_ status: JSONValue?, _ field: String) {
    guard let status else { return }
    let containers = ["initContainers", "containers"].flatMap {
      value("spec.\($0)")?.arrayValue ?? []
    }.byName
    let mappings = status["requestMappings"]?.arrayValue ?? []
    if mappings.isEmpty {
      add(.required("\(field).requestMappings", "at least one request mapping is required"))
    }
    let keys = ["containerName", "resourceName", "requestName"]
    var seen: Set<[JSONValue]> = []
    for (index, mapping) in mappings.enumerated() {
      let place = "\(field).requestMappings[\(index)]"
      let names = keys.map { mapping[$0] ?? "" }
      if let container = containers[names[0].stringValue ?? ""] {
        if container.at("resources", "requests", names[1].stringValue ?? "") == nil {
          add(
            .invalid(
              "\(place).resourceName", names[1],
              "must match the extended resource name of an entry in "
                + "spec.initContainers.resources.requests or spec.containers.resources.requests"))
        }
      } else {
        add(
          .invalid(
            "\(place).containerName", names[0],
            "must match the name of an entry in spec.initContainers.name or spec.containers.name"))
      }
      // Upstream's path lacks the list.
      add(
        NameRules.dns1123Label(names[2].stringValue ?? ""), "\(field).requestName", names[2])
      if !seen.insert(names).inserted {
        for (key, name) in zip(keys, names) { add(.duplicate("\(place).\(key)", name)) }
      }
    }
    requiredName(
      status["resourceClaimName"], "\(field).resourceClaimName", NameRules.dns1123Subdomain)
  }
}
