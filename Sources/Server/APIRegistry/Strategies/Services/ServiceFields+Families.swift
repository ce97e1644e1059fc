import JSONDocument
import KubernetesCore
import KubernetesRules

/// The families of a Service's addresses.
extension ServiceFields {
  private static let field = "spec.ipFamilyPolicy"

  /// Fills in the families and their policy.
  ///
  /// - Parameter configured: The families of the cluster, the primary one first.
  /// - Returns: what contradicts itself, or what the cluster can't give.
  static func settleFamilies(_ service: inout JSONValue, old: JSONValue?, configured: [IPFamily])
    -> [FieldError]
  {
    guard type(service) != "ExternalName", !isSettled(service, old: old) else { return [] }
    // Nobody can know which families its endpoints will have.
    let isFree =
      service.at("spec", "clusterIP") == "None" && isEmpty(service.at("spec", "selector"))
    let policy =
      service.at("spec", "ipFamilyPolicy") ?? old?.at("spec", "ipFamilyPolicy")
      ?? (isFree ? "RequireDualStack" : "SingleStack")
    service.set(policy, at: "spec", "ipFamilyPolicy")
    if let old, policy == "SingleStack" { dropSecond(&service, old: old) }
    var errors = Validation.serviceAddresses(service["spec"])
    guard errors.isEmpty else { return errors }

    let addresses = service.at("spec", "clusterIPs")?.arrayValue ?? []
    var families = service.at("spec", "ipFamilies")?.arrayValue ?? []
    errors = contradictions(policy, addresses, families, old: old)
    for (index, address) in addresses.enumerated() where index >= families.count {
      guard let family = IPAddress(address.stringValue ?? "")?.family else { break }
      if configured.contains(family) {
        families.append(.string(family.rawValue))
      } else {
        errors.append(
          .invalid(
            "spec.clusterIPs[\(index)]", .array(addresses),
            "\(family) is not configured on this cluster"))
      }
    }
    guard errors.isEmpty else { return errors }
    let available = configured.map { JSONValue.string($0.rawValue) }
    if !isFree { errors = unavailable(policy, families, configured: available) }
    guard errors.isEmpty else { return errors }
    if families.isEmpty { families = Array(available.prefix(1)) }
    if families.count == 1, policy != "SingleStack", isFree || available.count == 2 {
      families.append(families == ["IPv4"] ? "IPv6" : "IPv4")
    }
    service.set(.array(families), at: "spec", "ipFamilies")
    return []
  }

  /// A Service that takes what it can get keeps what it got, for as long as nobody says otherwise.
  private static func isSettled(_ service: JSONValue, old: JSONValue?) -> Bool {
    guard let old, service.at("spec", "ipFamilyPolicy") == "PreferDualStack" else { return false }
    return ["type", "ipFamilyPolicy", "clusterIPs", "ipFamilies"].allSatisfy {
      service.at("spec", $0) == old.at("spec", $0)
    }
  }

  /// Who asks for one family only, and changes nothing else, gives the second one up.
  private static func dropSecond(_ service: inout JSONValue, old: JSONValue) {
    for key in ["clusterIPs", "ipFamilies"] {
      guard let list = service.at("spec", key)?.arrayValue, let first = list.first,
        list.count > 1, JSONValue.array(list) == old.at("spec", key)
      else { continue }
      service.set([first], at: "spec", key)
    }
  }

  /// How many there are must be what the policy says.
  private static func contradictions(
    _ policy: JSONValue, _ addresses: [JSONValue], _ families: [JSONValue], old: JSONValue?
  ) -> [FieldError] {
    var errors: [FieldError] = []
    for (key, list, singular, plural) in [
      ("clusterIPs", addresses, "cluster IP", "cluster IPs"),
      ("ipFamilies", families, "IP family", "IP families"),
    ] {
      if policy == "SingleStack" {
        guard list.count > 1 else { continue }
        errors.append(
          .invalid(
            field, policy,
            "must be 'RequireDualStack' or 'PreferDualStack' when multiple \(plural) are specified")
        )
      } else if let before = old?.at("spec", key)?.arrayValue, before.count > 1, list.count == 1 {
        errors.append(
          .invalid(field, policy, "must be 'SingleStack' to release the secondary \(singular)"))
      }
    }
    return errors
  }

  private static func unavailable(
    _ policy: JSONValue, _ families: [JSONValue], configured: [JSONValue]
  ) -> [FieldError] {
    var errors: [FieldError] = []
    if policy == "RequireDualStack", configured.count < 2 {
      errors.append(
        .invalid(field, policy, "this cluster is not configured for dual-stack services"))
    }
    for (index, family) in families.enumerated() where !configured.contains(family) {
      errors.append(
        .invalid("spec.ipFamilies[\(index)]", family, "not configured on this cluster"))
    }
    return errors
  }
}
