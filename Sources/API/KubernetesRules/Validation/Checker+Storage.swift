import JSONDocument
import KubernetesCore

extension Validation.Checker {
  private static let maximumParameters = 512
  private static let maximumParameterBytes = 256 * 1024

  mutating func storageClass() {
    provisioner("provisioner")
    parameters(isRequired: false)
    if object["reclaimPolicy"] != "" {
      oneOf(object["reclaimPolicy"], "reclaimPolicy", ["Delete", "Retain"])
    }
    if object["volumeBindingMode"] == nil { add(.required("volumeBindingMode")) }
    oneOf(object["volumeBindingMode"], "volumeBindingMode", ["Immediate", "WaitForFirstConsumer"])
    topologies()
  }

  /// No two terms of topologies may say the same, in whichever order.
  private mutating func topologies() {
    var seen: [[String: Set<String>]] = []
    for (index, term) in (object["allowedTopologies"]?.arrayValue ?? []).enumerated() {
      let field = "allowedTopologies[\(index)].matchLabelExpressions"
      var zones: [String: Set<String>] = [:]
      for (position, rule) in (term["matchLabelExpressions"]?.arrayValue ?? []).enumerated() {
        let place = "\(field)[\(position)]"
        let key = rule["key"]?.stringValue ?? ""
        let values = rule["values"]?.arrayValue ?? []
        if values.isEmpty { add(.required("\(place).values")) }
        var texts: Set<String> = []
        for (number, value) in values.enumerated()
        where !texts.insert(value.stringValue ?? "").inserted {
          add(.duplicate("\(place).values[\(number)]", value))
        }
        if zones.updateValue(texts, forKey: key) != nil {
          add(.duplicate("\(place).key", .string(key)))
        }
        add(NameRules.labelKey(key), "\(place).key", .string(key))
      }
      // To upstream a term that says nothing is one too many, even alone.
      if zones.isEmpty || seen.contains(zones) { add(.duplicate(field, "")) }
      seen.append(zones)
    }
  }

  private mutating func parameters(isRequired: Bool) {
    let parameters = object["parameters"]?.objectValue ?? [:]
    if isRequired, parameters.isEmpty {
      add(.required("parameters", "must contain at least one key/value pair"))
    }
    if parameters.count > Self.maximumParameters {
      return add(.tooLong("parameters", maximumBytes: Self.maximumParameters))
    }
    var bytes = 0
    for (key, text) in parameters {
      if key.isEmpty { add(.invalid("parameters", .string(key), "field can not be empty.")) }
      bytes += key.utf8.count + (text.stringValue ?? "").utf8.count
    }
    if bytes > Self.maximumParameterBytes {
      add(.tooLong("parameters", maximumBytes: Self.maximumParameterBytes))
    }
  }

  /// Who makes the volumes of a class: a qualified name, in any case.
  private mutating func provisioner(_ field: String) {
    let name = (object[field]?.stringValue ?? "").lowercased()
    if required(.string(name), field) {
      add(NameRules.qualifiedName(name), field, .string(name))
    }
  }

  mutating func storageClassUpdate(_ old: JSONValue) {
    for key in ["parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"] {
      immutable(key, old[key])
    }
  }

  mutating func volumeAttributesClass() {
    provisioner("driverName")
    parameters(isRequired: true)
  }

  mutating func volumeAttributesClassUpdate(_ old: JSONValue) {
    for key in ["driverName", "parameters"] where object[key] != old[key] {
      add(.forbidden(key, "updates to \(key) are forbidden."))
    }
  }

  mutating func driverName(_ name: String, _ field: String) {
    guard required(.string(name), field) else { return }
    if name.utf8.count > 63 { add(.tooLong(field, maximumBytes: 63)) }
    add(NameRules.dns1123Subdomain(name.lowercased()), field, .string(name))
  }

  mutating func csiDriver() {
    let spec = object["spec"]
    for key in ["attachRequired", "podInfoOnMount", "storageCapacity"] where spec?[key] == nil {
      add(.required("spec.\(key == "attachRequired" ? "attachedRequired" : key)"))
    }
    oneOf(
      spec?["fsGroupPolicy"], "spec.fsGroupPolicy", ["ReadWriteOnceWithFSType", "File", "None"])
    for mode in spec?["volumeLifecycleModes"]?.arrayValue ?? [] {
      oneOf(mode, "spec.volumeLifecycleModes", inOrder: ["Persistent", "Ephemeral"])
    }
    var audiences: Set<String> = []
    for (index, request) in (spec?["tokenRequests"]?.arrayValue ?? []).enumerated() {
      let field = "spec.tokenRequests[\(index)]"
      let audience = request["audience"]?.stringValue ?? ""
      if !audiences.insert(audience).inserted {
        add(.duplicate("\(field).audience", .string(audience)))
      }
      tokenLifetime(request["expirationSeconds"], "\(field).expirationSeconds")
    }
    if let period = spec?["nodeAllocatableUpdatePeriodSeconds"]?.intValue, period < 10 {
      add(
        .invalid(
          "spec.nodeAllocatableUpdatePeriodSeconds", .int(period),
          "must be greater than or equal to 10 seconds"))
    }
    let place = spec?["serviceAccountTokenInSecrets"]
    if let place, spec?["tokenRequests"]?.arrayValue ?? [] == [] {
      add(
        .invalid(
          "spec.serviceAccountTokenInSecrets", place,
          "serviceAccountTokenInSecrets is set but no tokenRequests are specified"))
    }
  }

  mutating func csiDriverUpdate(_ old: JSONValue) {
    if (value("spec.attachRequired") ?? .null) != (old.at("spec", "attachRequired") ?? .null) {
      add(
        .invalid(
          "spec.attachedRequired", value("spec.attachRequired"), "field is immutable"))
    }
    immutable("spec.volumeLifecycleModes", old.at("spec", "volumeLifecycleModes"))
  }

  mutating func csiNode() {
    var names: Set<String> = []
    for (index, driver) in (value("spec.drivers")?.arrayValue ?? []).enumerated() {
      let field = "spec.drivers[\(index)]"
      let name = driver["name"]?.stringValue ?? ""
      driverName(name, "\(field).name")
      let node = driver["nodeID"]?.stringValue ?? ""
      if node.isEmpty {
        add(.required("\(field).nodeID"))
      } else if node.utf8.count > 256 {
        add(.invalid("\(field).nodeID", .string(node), "must be 256 characters or less"))
      }
      if let count = driver.at("allocatable", "count")?.intValue {
        notNegative(.int(count), "\(field).allocatable.count")
      }
      var keys: Set<String> = []
      for key in driver["topologyKeys"]?.arrayValue ?? [] {
        let text = key.stringValue ?? ""
        required(key, field)
        if !keys.insert(text).inserted { add(.duplicate(field, key)) }
        add(NameRules.qualifiedName(text), field, key)
      }
      if !names.insert(name).inserted {
        add(.duplicate("\(field).name", .string(name)))
      }
    }
  }

  mutating func csiNodeUpdate(_ old: JSONValue) {
    let drivers = value("spec.drivers")?.arrayValue ?? []
    for before in old.at("spec", "drivers")?.arrayValue ?? [] {
      guard let index = drivers.firstIndex(where: { $0["name"] == before["name"] }) else {
        continue
      }
      var now = drivers[index]
      var was = before
      now["allocatable"] = nil
      was["allocatable"] = nil
      if now != was { add(.invalid("spec.drivers", drivers[index], "field is immutable")) }
    }
  }

  mutating func csiStorageCapacity() {
    let name = object["storageClassName"]?.stringValue ?? ""
    add(NameRules.dns1123Subdomain(name), "storageClassName", .string(name))
    selector(object["nodeTopology"], "nodeTopology")
    // Upstream does not look at the maximum.
    if let amount = object["capacity"], amount.quantity?.isNegative == true {
      add(.invalid("capacity", amount, "must be greater than or equal to 0"))
    }
  }

  mutating func csiStorageCapacityUpdate(_ old: JSONValue) {
    immutable("nodeTopology", old["nodeTopology"])
    immutable("storageClassName", old["storageClassName"])
  }

  mutating func volumeAttachment() {
    let source = value("spec.source")
    let attacher = value("spec.attacher")?.stringValue ?? ""
    required(.string(attacher), "spec.attacher")
    let field = "spec.source"
    let detail = "must specify exactly one of inlineVolumeSpec and persistentVolumeName"
    switch (source?["persistentVolumeName"], source?["inlineVolumeSpec"]) {
    case (nil, nil): add(.required(field, detail))
    case (_?, _?): add(.forbidden(field, detail))
    case (let name?, nil):
      required(
        name, "\(field).persistentVolumeName", "must specify non empty persistentVolumeName")
    case (nil, let volume?): inlineVolume(volume, "\(field).inlineVolumeSpec")
    }
    let node = value("spec.nodeName")?.stringValue ?? ""
    add(NameRules.dns1123Subdomain(node), "spec.nodeName", .string(node))
    volumeAttachmentStatus()
    // What can't change any more is not looked at as closely.
    guard isCreate else { return }
    if !attacher.isEmpty { driverName(attacher, "spec.attacher") }
    if let name = source?["persistentVolumeName"]?.stringValue {
      add(NameRules.dns1123Subdomain(name), "\(field).persistentVolumeName", .string(name))
    }
  }

  /// What the driver said of the last attempt.
  mutating func volumeAttachmentStatus() {
    let status = object["status"]
    var bytes = 0
    for (key, text) in status?["attachmentMetadata"]?.objectValue ?? [:] {
      bytes += key.utf8.count + (text.stringValue ?? "").utf8.count
    }
    if bytes > Self.maximumParameterBytes {
      add(.tooLong("status.attachmentMetadata", maximumBytes: Self.maximumParameterBytes))
    }
    for key in ["attachError", "detachError"] {
      let error = status?[key]
      if (error?["message"]?.stringValue ?? "").utf8.count > 1024 {
        add(.tooLong("status.\(key).message", maximumBytes: 1024))
      }
      if let code = error?["errorCode"]?.intValue {
        notNegative(.int(code), "status.\(key).errorCode")
      }
    }
  }

  mutating func volumeAttachmentUpdate(_ old: JSONValue) { immutable("spec", old["spec"]) }
}
