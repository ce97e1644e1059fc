import JSONDocument
import KubernetesCore

extension Validation {
  /// What is wrong with the cluster addresses of a Service and their families, by themselves. This is
  /// asked for before any are given out, and once more with all the rest.
  public static func serviceAddresses(_ spec: JSONValue?) -> [FieldError] {
    guard spec?["type"] != "ExternalName" else { return [] }
    let addresses = spec?["clusterIPs"]?.arrayValue ?? []
    let families = spec?["ipFamilies"]?.arrayValue ?? []
    let field = "spec.clusterIPs"
    var errors = agreement(of: spec?["clusterIP"]?.stringValue ?? "", with: addresses, field)
    var seen: Set<JSONValue> = []
    for (index, family) in families.enumerated() {
      let place = "spec.ipFamilies[\(index)]"
      if !["IPv4", "IPv6"].contains(family) {
        errors.append(.notSupported(place, family, ["IPv4", "IPv6"]))
      }
      if !seen.insert(family).inserted { errors.append(.duplicate(place, family)) }
    }
    let policies = ["PreferDualStack", "RequireDualStack", "SingleStack"]
    if let policy = spec?["ipFamilyPolicy"], !policies.contains(policy.stringValue ?? "") {
      errors.append(.notSupported("spec.ipFamilyPolicy", policy, policies))
    }
    var isReadable = true
    for (index, address) in addresses.enumerated() {
      if index == 0, address == "None" {
        guard addresses.count > 1 else { continue }
        isReadable = false
        errors.append(
          .invalid(field, .array(addresses), "'None' must be the first and only value"))
        continue
      }
      let problems = IPAddress.problems(address.stringValue ?? "")
      isReadable = isReadable && problems.isEmpty
      errors += problems.map { .invalid("\(field)[\(index)]", address, $0) }
    }
    if addresses.count > 2 {
      errors.append(.invalid(field, .array(addresses), "may only hold up to 2 values"))
    }
    // What can't be read belongs to no family.
    guard isReadable else { return errors }
    let isIPv6 = addresses.map { IPAddress($0.stringValue ?? "")?.isIPv6 }
    if addresses.count > 1, Set(isIPv6).count < 2 {
      errors.append(
        .invalid(
          field, .array(addresses), "may specify no more than one IP for each IP family"))
    }
    for (index, (isNewer, family)) in zip(isIPv6, families).enumerated() {
      guard let isNewer, ["IPv4", "IPv6"].contains(family), isNewer != (family == "IPv6") else {
        continue
      }
      errors.append(
        .invalid(
          "\(field)[\(index)]", addresses[index],
          "expected an \(family.stringValue ?? "") value as indicated by `ipFamilies[\(index)]`"))
    }
    return errors
  }

  /// The single address is the first of the list.
  private static func agreement(of single: String, with list: [JSONValue], _ field: String)
    -> [FieldError]
  {
    guard !single.isEmpty else {
      return list.isEmpty
        ? []
        : [.invalid(field, .array(list), "must be empty when `clusterIP` is not specified")]
    }
    guard let first = list.first else { return [.required(field)] }
    return first.stringValue == single
      ? [] : [.invalid(field, .array(list), "first value must match `clusterIP`")]
  }
}
