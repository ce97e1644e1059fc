import JSONDocument
import KubernetesCore

/// Statuses that controllers write.
extension Validation.Checker {
  /// Counts of replicas: none negative, and none of `parts` above the number of all.
  ///
  /// - Parameter others: counts that may be higher.
  mutating func replicaCounts(parts: [String], others: [String] = []) {
    statusCounts(["replicas"] + parts + others + ["observedGeneration"])
    func count(_ name: String) -> Int64 { value("status.\(name)")?.intValue ?? 0 }
    for name in parts where count(name) > count("replicas") {
      add(
        .invalid(
          "status.\(name)", .int(count(name)), "cannot be greater than status.replicas"))
    }
    if count("availableReplicas") > count("readyReplicas") {
      let ready = resource.kind == "StatefulSet" ? "status.readyReplicas" : "readyReplicas"
      add(
        .invalid(
          "status.availableReplicas", .int(count("availableReplicas")),
          "cannot be greater than \(ready)"))
    }
  }

  /// How often names of dependents were taken only grows, lest they are tried again.
  mutating func collisionCount() {
    let count = value("status.collisionCount")
    notNegative(count, "status.collisionCount")
    if count?.intValue ?? 0 < old?.at("status", "collisionCount")?.intValue ?? 0 {
      add(.invalid("status.collisionCount", count ?? 0, "cannot be decremented"))
    }
  }

  mutating func namespaceStatus() {
    let isDeleted = value("metadata.deletionTimestamp")?.stringValue != nil
    let phase = value("status.phase")?.stringValue ?? ""
    if isDeleted ? phase != "Terminating" : phase != "Active" {
      add(
        .invalid(
          "status.Phase", .string(phase),
          isDeleted
            ? "may only be 'Terminating' if `deletionTimestamp` is not empty"
            : "may only be 'Active' if `deletionTimestamp` is empty"))
    }
  }

  /// The addresses that a load balancer gives a Service or an Ingress.
  mutating func loadBalancerStatus() {
    let entries = value("status.loadBalancer.ingress")?.arrayValue ?? []
    if resource.kind == "Service", value("spec.type") != "LoadBalancer", !entries.isEmpty {
      add(
        .forbidden(
          "status.loadBalancer.ingress", "may only be used when `spec.type` is 'LoadBalancer'"))
      return
    }
    for (index, entry) in entries.enumerated() {
      let field = "status.loadBalancer.ingress[\(index)]"
      if let ip = entry["ip"]?.stringValue, !ip.isEmpty { address(.string(ip), "\(field).ip") }
      if resource.kind == "Service" {
        let hasAddress = !(entry["ip"]?.stringValue ?? "").isEmpty
        if entry["ipMode"] != nil, !hasAddress {
          add(
            .forbidden("\(field).ipMode", "may not be specified when `ip` is not set"))
        } else {
          oneOf(entry["ipMode"], "\(field).ipMode", ["VIP", "Proxy"])
        }
      }
      guard let host = entry["hostname"]?.stringValue, !host.isEmpty else { continue }
      add(NameRules.dns1123Subdomain(host), "\(field).hostname", .string(host))
      if IPAddress(host) != nil {
        add(
          .invalid("\(field).hostname", .string(host), "must be a DNS name, not an IP address"))
      }
    }
  }

  mutating func autoscalerStatus() {
    statusCounts(["currentReplicas", "desiredReplicas"])
  }

  /// Conditions of the common form.
  mutating func conditions() {
    conditions(value("status.conditions")?.arrayValue ?? [], "status.conditions")
  }

  mutating func conditions(_ conditions: [JSONValue], _ field: String) {
    var types: Set<String> = []
    for (index, condition) in conditions.enumerated() {
      let place = "\(field)[\(index)]"
      let type = condition["type"]?.stringValue ?? ""
      add(NameRules.qualifiedName(type), "\(place).type", .string(type))
      if !types.insert(type).inserted { add(.duplicate("\(place).type", .string(type))) }
      oneOf(condition["status"] ?? "", "\(place).status", ["True", "False", "Unknown"])
      if let generation = condition["observedGeneration"]?.intValue {
        notNegative(.int(generation), "\(place).observedGeneration")
      }
      required(condition["lastTransitionTime"], "\(place).lastTransitionTime")
      let reason = condition["reason"]?.stringValue ?? ""
      if required(.string(reason), "\(place).reason") {
        let first = reason.utf8.first ?? 0
        let allowed =
          NameRules.isAlphanumeric(first)
          && !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first)
          && reason.utf8.allSatisfy { NameRules.isAlphanumeric($0) || "_,:".utf8.contains($0) }
        if !allowed || reason.hasSuffix(",") || reason.hasSuffix(":") {
          add(
            .invalid(
              "\(place).reason", .string(reason),
              "a condition reason must start with alphabetic character, optionally followed by a "
                + "string of alphanumeric characters or '_,:', and must end with an alphanumeric "
                + "character or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName',  or "
                + "'ReasonA,ReasonB',  or 'ReasonA:ReasonB', regex used for validation is "
                + "'[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?')"))
        }
        if reason.utf8.count > 1024 { add(.tooLong("\(place).reason", maximumBytes: 1024)) }
      }
      if let message = condition["message"]?.stringValue, message.utf8.count > 32_768 {
        add(.tooLong("\(place).message", maximumBytes: 32_768))
      }
    }
  }

  /// What an admission policy was found to say wrongly.
  mutating func typeChecking() {
    let field = "status.typeChecking.expressionWarnings"
    for (index, warning) in (value(field)?.arrayValue ?? []).enumerated() {
      for key in ["warning", "fieldRef"] { required(warning[key], "\(field)[\(index)].\(key)") }
    }
  }

  /// Flow control's conditions need only be of different types.
  mutating func uniqueConditions() {
    var types: Set<String> = []
    for (index, condition) in (value("status.conditions")?.arrayValue ?? []).enumerated() {
      let type = condition["type"]?.stringValue ?? ""
      let place = "status.conditions[\(index)].type"
      if type.isEmpty { add(.required(place)) }
      if !types.insert(type).inserted { add(.duplicate(place, .string(type))) }
    }
  }
}
