import JSONDocument
import KubernetesCore

/// What drivers say of the devices that there are.
extension Validation.Checker {
  mutating func resourceSlice() {
    let spec = object["spec"]
    driverName(spec?["driver"]?.stringValue ?? "", "spec.driver")
    let pool = spec?["pool"]
    poolName(pool?["name"], "spec.pool.name")
    let slices = pool?["resourceSliceCount"]?.intValue ?? 0
    if slices <= 0 {
      add(
        .invalid("spec.pool.resourceSliceCount", .int(slices), "must be greater than zero"))
    }
    if let generation = pool?["generation"]?.intValue, generation < 0 {
      add(
        .invalid(
          "spec.pool.generation", .int(generation), "must be greater than or equal to zero"))
    }
    sliceNodes(spec)
    let devices = spec?["devices"]?.arrayValue ?? []
    let counters = elements(spec?["sharedCounters"], "spec.sharedCounters", maximum: 8)
    if !devices.isEmpty, !counters.isEmpty {
      add(.invalid("spec", "", "only one of `sharedCounters` or `devices` is allowed"))
    }
    let areRich = devices.contains { $0["taints"] != nil || $0["consumesCounters"] != nil }
    let checked = elements(spec?["devices"], "spec.devices", maximum: areRich ? 64 : 128)
    let isPerDevice = spec?["perDeviceNodeSelection"] == true
    for (index, device) in checked.enumerated() {
      self.device(device, "spec.devices[\(index)]", isPerDevice: isPerDevice)
    }
    unique(checked, "spec.devices", by: "name")
    for (index, set) in counters.enumerated() {
      self.counters(set, named: "name", "spec.sharedCounters[\(index)]")
    }
    unique(counters, "spec.sharedCounters", by: "name")
  }

  mutating func resourceSliceUpdate(_ old: JSONValue) {
    for key in ["driver", "nodeName"] { immutable("spec.\(key)", old.at("spec", key)) }
    immutable("spec.pool.name", old.at("spec", "pool", "name"))
  }

  // MARK: Nodes

  private mutating func sliceNodes(_ spec: JSONValue?) {
    let choices = ["nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"]
    let given = nodeChoices(
      spec, choices, "spec", noName: "must be either unset or set to a non-empty string")
    if let terms = spec?["nodeSelector"], terms["nodeSelectorTerms"]?.arrayValue?.count != 1 {
      add(
        .invalid(
          "spec.nodeSelector.nodeSelectorTerms", terms["nodeSelectorTerms"],
          "must have exactly one node selector term"))
    }
    let names = choices.map { "`\($0)`" }.joined(separator: ", ")
    let detail = "exactly one of \(names) is required"
    if given.isEmpty { add(.required("spec", detail)) }
    if given.count > 1 {
      add(
        .invalid(
          "spec", .string("{\(given.joined(separator: ", "))}"),
          "\(detail), but multiple fields are set"))
    }
  }

  /// Checks how nodes are told of, and gives the names of the ways that are used.
  private mutating func nodeChoices(
    _ owner: JSONValue?, _ choices: [String], _ field: String, noName: String
  ) -> [String] {
    var given: [String] = []
    for name in choices {
      guard let value = owner?[name] else { continue }
      let place = "\(field).\(name)"
      switch value {
      case "": add(.invalid(place, value, noName))
      case false: add(.invalid(place, value, "must be either unset or set to true"))
      default:
        given.append("`\(name)`")
        if name == "nodeSelector" { nodeSelector(value, place) }
        if let node = value.stringValue { add(NameRules.dns1123Subdomain(node), place, value) }
      }
    }
    return given
  }

  private mutating func deviceNodes(_ device: JSONValue, _ field: String, isPerDevice: Bool) {
    let choices = ["nodeName", "nodeSelector", "allNodes"]
    let condition = "`perDeviceNodeSelection` is set to true in the ResourceSlice spec"
    guard isPerDevice else {
      if choices.contains(where: { device[$0] != nil }) {
        add(
          .invalid(
            field, .null,
            "`nodeName`, `nodeSelector` and `allNodes` can only be set if \(condition)"))
      }
      return
    }
    let given = nodeChoices(device, choices, field, noName: "must not be empty")
    let detail =
      "exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when \(condition)"
    if given.isEmpty { add(.required(field, detail)) }
    if given.count > 1 {
      add(.invalid(field, .string("{\(given.joined(separator: ", "))}"), detail))
    }
  }

  // MARK: Devices

  private mutating func device(_ device: JSONValue, _ field: String, isPerDevice: Bool) {
    let name = device["name"]?.stringValue ?? ""
    add(NameRules.dns1123Label(name), "\(field).name", .string(name))
    let attributes = device["attributes"]?.objectValue ?? [:]
    let capacities = device["capacity"]?.objectValue ?? [:]
    let count = attributes.count + capacities.count
    if count > 32 {
      add(
        .invalid(
          field, JSONValue(count),
          "the total number of attributes and capacities must not exceed 32"))
    }
    // What is wrong with a key is said of the map.
    for (key, attribute) in attributes {
      deviceQualifiedName(key, "\(field).attributes")
      deviceAttribute(attribute, "\(field).attributes[\(Self.shortened(key, to: 96))]")
    }
    for (key, capacity) in capacities {
      let place = "\(field).capacity[\(Self.shortened(key, to: 96))]"
      deviceQualifiedName(key, "\(field).capacity")
      guard let policy = capacity["requestPolicy"] else { continue }
      if device["allowMultipleAllocations"] == true {
        let total = capacity["value"]?.quantity ?? .zero
        requestPolicy(policy, "\(place).requestPolicy", capacity: total)
      } else {
        add(.forbidden("\(place).requestPolicy", "allowMultipleAllocations must be true"))
      }
    }
    let taints = device["taints"]
    let before = (old?.at("spec", "devices")?.arrayValue ?? []).first {
      $0["name"] == device["name"]
    }
    if before == nil || before?["taints"] != taints {
      for (index, taint) in elements(taints, "\(field).taints", maximum: 16).enumerated() {
        deviceTaint(taint, "\(field).taints[\(index)]")
      }
    }
    let place = "\(field).consumesCounters"
    let consumed = elements(device["consumesCounters"], place, maximum: 2)
    for (index, set) in consumed.enumerated() {
      counters(set, named: "counterSet", "\(place)[\(index)]")
    }
    unique(consumed, place, by: "counterSet")
    deviceNodes(device, field, isPerDevice: isPerDevice)
    bindingConditions(device, field)
  }

  /// Keys in paths lose their middle where they are longer than they may be.
  private static func shortened(_ key: String, to length: Int) -> String {
    let bytes = Array(key.utf8)
    guard bytes.count > length else { return key }
    let rest = length - 3
    return String(decoding: bytes.prefix((rest + 1) / 2), as: UTF8.self) + "..."
      + String(decoding: bytes.suffix(rest / 2), as: UTF8.self)
  }

  private mutating func deviceAttribute(_ attribute: JSONValue, _ field: String) {
    if let text = attribute["string"]?.stringValue, text.utf8.count > 64 {
      add(.tooLong("\(field).string", maximumBytes: 64))
    }
    if let version = attribute["version"]?.stringValue {
      if SemanticVersion(parsing: version) == nil {
        add(
          .invalid(
            "\(field).version", .string(version),
            "must be a string compatible with semver.org spec 2.0.0"))
      }
      if version.utf8.count > 64 { add(.tooLong("\(field).version", maximumBytes: 64)) }
    }
    let given = ["int", "bool", "string", "version"].filter { attribute[$0] != nil }
    if given.count != 1 {
      add(.invalid(field, given.isEmpty ? "" : attribute, "exactly one value must be specified"))
    }
  }

  private mutating func counters(_ set: JSONValue, named name: String, _ field: String) {
    requiredName(set[name], "\(field).\(name)", NameRules.dns1123Label)
    let counters = set["counters"]?.objectValue ?? [:]
    if counters.isEmpty { add(.required("\(field).counters")) }
    guard counters.count <= 32 else {
      return add(.tooMany("\(field).counters", counters.count, maximum: 32))
    }
    for key in counters.keys {
      add(NameRules.dns1123Label(key), "\(field).counters", .string(key))
    }
  }
}
