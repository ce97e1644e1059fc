import JSONDocument
import KubernetesCore

/// Claims for devices, their templates, and the classes that they name.
extension Validation.Checker {
  mutating func deviceClass() {
    deviceSelectors(value("spec.selectors"), "spec.selectors")
    for (index, entry) in elements(value("spec.config"), "spec.config", maximum: 32).enumerated() {
      deviceConfiguration(entry, "spec.config[\(index)]")
    }
    if let name = value("spec.extendedResourceName")?.stringValue, !Self.isExtended(name) {
      add(
        .invalid(
          "spec.extendedResourceName", .string(name), "must be a valid extended resource name"))
    }
  }

  /// What a claim asks for never changes, and is looked at once.
  mutating func resourceClaim() {
    if isCreate { claimDevices(value("spec.devices"), "spec.devices") }
  }

  mutating func resourceClaimTemplate() {
    guard isCreate else { return }
    claimMetadata(value("spec.metadata"), "spec.metadata")
    claimDevices(value("spec.spec.devices"), "spec.spec.devices")
  }

  mutating func resourceClaimUpdate(_ old: JSONValue) { immutable("spec", old["spec"]) }

  private mutating func claimDevices(_ devices: JSONValue?, _ field: String) {
    let names = Self.requestNames(devices)
    let requests = elements(devices?["requests"], "\(field).requests", maximum: 32)
    for (index, request) in requests.enumerated() {
      claimRequest(request, "\(field).requests[\(index)]")
    }
    unique(requests, "\(field).requests", by: "name")
    let constraints = elements(devices?["constraints"], "\(field).constraints", maximum: 32)
    for (index, constraint) in constraints.enumerated() {
      let place = "\(field).constraints[\(index)]"
      requestReferences(constraint["requests"], "\(place).requests", names)
      let given = ["matchAttribute", "distinctAttribute"].first { constraint[$0] != nil }
      guard let given, let attribute = constraint[given]?.stringValue else {
        add(
          .required(
            place,
            "exactly one of \"matchAttribute\" or \"distinctAttribute\" is required, but multiple "
              + "fields are set"))
        continue
      }
      deviceQualifiedName(attribute, "\(place).\(given)")
      if !attribute.contains("/") {
        add(
          .invalid(
            "\(place).\(given)", .string(attribute),
            "a fully qualified name must be a domain and a name separated by a slash"))
      }
    }
    for (index, entry) in elements(devices?["config"], "\(field).config", maximum: 32).enumerated()
    {
      requestReferences(entry["requests"], "\(field).config[\(index)].requests", names)
      deviceConfiguration(entry, "\(field).config[\(index)]")
    }
  }

  private mutating func claimRequest(_ request: JSONValue, _ field: String) {
    let name = request["name"]?.stringValue ?? ""
    add(NameRules.dns1123Label(name), "\(field).name", .string(name))
    let detail = "exactly one of `exactly` or `firstAvailable` is required"
    let isChoice = request["firstAvailable"]?.arrayValue?.isEmpty == false
    switch (request["exactly"], isChoice) {
    case (nil, false): add(.required(field, detail))
    case (.some, true):
      add(.invalid(field, .null, "\(detail), but multiple fields are set"))
    case (let exactly?, false): deviceRequest(exactly, "\(field).exactly")
    case (nil, true):
      let place = "\(field).firstAvailable"
      let alternatives = elements(request["firstAvailable"], place, maximum: 8)
      for (index, alternative) in alternatives.enumerated() {
        let name = alternative["name"]?.stringValue ?? ""
        add(NameRules.dns1123Label(name), "\(place)[\(index)].name", .string(name))
        deviceRequest(alternative, "\(place)[\(index)]")
      }
      unique(alternatives, place, by: "name")
    }
  }

  private mutating func deviceRequest(_ request: JSONValue, _ field: String) {
    requiredName(request["deviceClassName"], "\(field).deviceClassName", NameRules.dns1123Subdomain)
    deviceSelectors(request["selectors"], "\(field).selectors")
    let count = request["count"]?.intValue ?? 0
    switch request["allocationMode"]?.stringValue {
    case "All":
      if count != 0 {
        add(
          .invalid(
            "\(field).count", .int(count),
            "must not be specified when allocationMode is 'All'"))
      }
    case "ExactCount":
      if count <= 0 {
        add(.invalid("\(field).count", .int(count), "must be greater than zero"))
      }
    default:
      oneOf(request["allocationMode"], "\(field).allocationMode", ["All", "ExactCount"])
    }
    for (index, toleration) in (request["tolerations"]?.arrayValue ?? []).enumerated() {
      deviceToleration(toleration, "\(field).tolerations[\(index)]")
    }
  }

  // MARK: References to requests

  /// The names of a claim's requests, and of their alternatives with a slash before them.
  static func requestNames(_ devices: JSONValue?) -> Set<String> {
    var names: Set<String> = []
    for request in devices?["requests"]?.arrayValue ?? [] {
      let name = request["name"]?.stringValue ?? ""
      names.insert(name)
      for alternative in request["firstAvailable"]?.arrayValue ?? [] {
        names.insert("\(name)/\(alternative["name"]?.stringValue ?? "")")
      }
    }
    return names
  }

  mutating func requestReferences(_ value: JSONValue?, _ field: String, _ names: Set<String>) {
    let references = elements(value, field, maximum: 32)
    for (index, name) in references.enumerated() {
      requestReference(name.stringValue ?? "", "\(field)[\(index)]", names)
    }
    unique(references, field, by: { $0 }, shown: { $0 })
  }

  mutating func requestReference(_ name: String, _ field: String, _ names: Set<String>) {
    let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    for part in parts where parts.count <= 2 {
      add(NameRules.dns1123Label(part), field, .string(part))
    }
    if !names.contains(name) {
      add(
        .invalid(
          field, .string(name),
          "must be the name of a request in the claim or the name of a request and a subrequest "
            + "separated by '/'"))
    }
  }
}
