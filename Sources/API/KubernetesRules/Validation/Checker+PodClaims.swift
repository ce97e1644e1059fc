import JSONDocument
import KubernetesCore
import KubernetesSchema

/// The devices that pods claim, and that their containers use.
extension Validation.Checker {
  mutating func podClaims(_ value: JSONValue?, _ field: String) {
    var names: Set<String> = []
    for (index, claim) in (value?.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)]"
      let name = claim["name"]?.stringValue ?? ""
      if required(.string(name), "\(place).name") {
        if names.insert(name).inserted {
          add(NameRules.dns1123Label(name), "\(place).name", .string(name))
        } else {
          add(.duplicate("\(place).name", .string(name)))
        }
      }
      let sources = ["resourceClaimName", "resourceClaimTemplateName"]
      let given = sources.filter { claim[$0] != nil }
      if given.count > 1 {
        add(
          .invalid(
            place, HeldForm.of(claim, "core.v1.PodResourceClaim"),
            "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified"))
      } else if given.isEmpty {
        add(
          .invalid(
            place, HeldForm.of(claim, "core.v1.PodResourceClaim"),
            "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`"))
      }
      for key in given {
        let text = claim[key]?.stringValue ?? ""
        add(NameRules.dns1123Subdomain(text), "\(place).\(key)", .string(text))
      }
    }
  }

  /// Containers use what their pod claims: a claim as a whole, or some of its requests.
  mutating func claims(of resources: JSONValue?, _ field: String, spec: JSONValue) {
    let known = Set(
      (spec["resourceClaims"]?.arrayValue ?? []).compactMap { $0["name"]?.stringValue }
    ).subtracting([""])
    var used: [String: Set<String>] = [:]
    for (index, claim) in (resources?["claims"]?.arrayValue ?? []).enumerated() {
      let place = "\(field)[\(index)]"
      let name = claim["name"]?.stringValue ?? ""
      let request = claim["request"]?.stringValue ?? ""
      guard required(.string(name), place) else { continue }
      let before = used[name] ?? []
      if request.isEmpty ? !before.isEmpty : before.contains("") {
        add(.duplicate(place, .string(name)))
      } else if !request.isEmpty {
        add(NameRules.dns1123Label(request), "\(place).request", .string(request))
        if before.contains(request) { add(.duplicate(place, .string("\(name)/\(request)"))) }
      }
      used[name, default: []].insert(request)
      guard !known.contains(name) else { continue }
      add(
        FieldError(
          .notFound, place, value: .string(name),
          "must be one of the names in pod.spec.resourceClaims"
            + (known.isEmpty ? " which is empty" : ": \(known.sorted().joined(separator: ", "))")))
    }
  }
}
