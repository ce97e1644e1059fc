import JSONDocument
import KubernetesCore
import KubernetesSchema

extension Validation.Checker {
  private static let avoidedPods = "scheduler.alpha.kubernetes.io/preferAvoidPods"

  private mutating func nodeAnnotations() {
    if let text = object.at("metadata", "annotations", Self.avoidedPods)?.stringValue {
      do throws(JSONError) {
        _ = try JSONValue(parsing: Array(text.utf8))
      } catch {
        add(
          .invalid(
            "metadata.annotations.AvoidPods", .string(Self.avoidedPods), error.message))
      }
    }
  }

  mutating func node() {
    nodeAnnotations()
    taints()
    nodeAmounts()
    if let capacity = value("status.nodeInfo.swap.capacity"), capacity.intValue ?? 1 <= 0 {
      add(.invalid("metadata.nodeSwapStatus.capacity", capacity, "must be greater than zero"))
    }
    declaredFeatures()
    podRanges()
  }

  /// Features that a node says it has (KEP-5328): each once, in the order of their names.
  private mutating func declaredFeatures() {
    let features = value("status.declaredFeatures")?.arrayValue ?? []
    var before: String?
    for (index, feature) in features.enumerated() {
      let field = "status.declaredFeatures[\(index)]"
      let name = feature.stringValue ?? ""
      if name.utf8.count > 253 {
        add(
          .invalid(
            field, feature,
            "invalid feature name \(GoFormat.quoted(name)): must be no more than 253 characters"))
      } else if !Self.isFeature(name) {
        add(
          .invalid(
            field, feature,
            "invalid feature name \(GoFormat.quoted(name)): must start with an UpperCamelCase "
              + "segment, with subsequent segments separated by '/' (e.g., MyFeature or "
              + "MyFeature/mySubFeature), and contain only alphanumeric characters and slashes"))
      }
      if name == before {
        add(.duplicate(field, feature))
      } else if let before, Array(before.utf8).lexicographicallyPrecedes(Array(name.utf8)) == false
      {
        add(.invalid(field, feature, "list must be sorted alphabetically"))
      }
      before = name
    }
  }

  private static func isFeature(_ name: String) -> Bool {
    guard let first = name.utf8.first, (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(first)
    else { return false }
    return name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
      .allSatisfy { part in
        guard let first = part.first, !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first)
        else { return false }
        return part.allSatisfy(NameRules.isAlphanumeric)
      }
  }

  /// Upstream looks for taints among the metadata.
  private mutating func taints() {
    var taints: Set<String> = []
    for (index, taint) in (value("spec.taints")?.arrayValue ?? []).enumerated() {
      let field = "metadata.taints[\(index)]"
      let key = taint["key"]?.stringValue ?? ""
      add(NameRules.labelKey(key), "\(field).key", .string(key))
      let label = taint["value"]?.stringValue ?? ""
      add(NameRules.labelValue(label), "\(field).value", .string(label))
      let effect = taint["effect"]?.stringValue ?? ""
      if required(.string(effect), "\(field).effect") {
        oneOf(
          taint["effect"], "\(field).effect",
          inOrder: ["NoSchedule", "PreferNoSchedule", "NoExecute"])
      }
      if !taints.insert("\(key):\(effect)").inserted {
        add(
          FieldError(
            .duplicate, field, value: HeldForm.of(taint, "core.v1.Taint"),
            "taints must be unique by key and effect pair"))
      }
    }
  }

  /// At most one range of each family.
  private mutating func podRanges() {
    let field = "spec.podCIDRs"
    let ranges = value(field)?.arrayValue ?? []
    var families: Set<Bool> = []
    for (index, text) in ranges.enumerated() {
      if let range = range(text.stringValue ?? "", "\(field)[\(index)]") {
        families.insert(range.address.isIPv6)
      }
    }
    guard ranges.count > 1 else { return }
    let texts = ranges.map { $0.stringValue ?? "" }
    if let index = texts.firstIndex(where: { IPRange(lenient: $0) == nil }) {
      add(
        FieldError(
          .internalError, field,
          "invalid PodCIDRs. failed to check with dual stack with error:invalid CIDR[\(index)]: "
            + "<nil> (invalid CIDR address: \(texts[index]))"))
    }
    if families.count < 2 || ranges.count > 2 {
      add(
        .invalid(
          field, value(field), "may specify no more than one CIDR for each IP family"))
    }
  }

  mutating func nodeStatus() {
    nodeAnnotations()
    nodeAmounts()
    declaredFeatures()
    var seen: Set<JSONValue> = []
    for (index, address) in (value("status.addresses")?.arrayValue ?? []).enumerated()
    where !seen.insert(address).inserted {
      add(
        .duplicate(
          "status.addresses[\(index)]", HeldForm.of(address, "core.v1.NodeAddress")))
    }
  }

  private mutating func nodeAmounts() {
    for list in ["capacity", "allocatable"] {
      for (name, amount) in object.at("status", list)?.objectValue ?? [:] {
        self.amount(amount, of: name, "status.\(list).\(name)")
      }
    }
  }

  /// What a node was given once stays.
  mutating func nodeUpdate(_ old: JSONValue) {
    for (key, name) in [("podCIDRs", "podCIDR"), ("providerID", "providerID")] {
      guard let before = old["spec"]?[key], before != object["spec"]?[key] else { continue }
      add(
        .forbidden(
          "spec.\(key)", "node updates may not change \(name) except from \"\" to valid"))
    }
    if value("spec.externalID") != old.at("spec", "externalID") {
      add(.forbidden("spec.externalID", "may not be updated"))
    }
  }
}
