import JSONDocument
import KubernetesCore

/// What the scheduler and drivers write about a claim: its devices, and who uses them.
extension Validation.Checker {
  mutating func resourceClaimStatus() {
    let status = object["status"]
    let allocation = status?["allocation"]
    let users = elements(status?["reservedFor"], "status.reservedFor", maximum: 256)
    for (index, user) in users.enumerated() {
      for key in ["resource", "name", "uid"] {
        required(user[key] ?? "", "status.reservedFor[\(index)].\(key)")
      }
    }
    unique(users, "status.reservedFor", by: "uid")
    allocatedDevices(status?["devices"], allocation)
    if !users.isEmpty {
      let before = old?.at("status", "reservedFor")?.arrayValue ?? []
      if allocation == nil {
        add(.forbidden("status.reservedFor", "may not be specified when `allocated` is not set"))
      } else if value("metadata.deletionTimestamp")?.stringValue != nil,
        !users.allSatisfy(before.contains)
      {
        add(
          .forbidden(
            "status.reservedFor",
            "new entries may not be added while `deallocationRequested` or `deletionTimestamp` are "
              + "set"))
      }
    }
    guard let allocation else { return }
    if let before = old?.at("status", "allocation") {
      immutable("status.allocation", before)
    } else {
      self.allocation(allocation, "status.allocation")
    }
  }

  /// What tells a device of a claim from others, among them others' shares of the same one.
  private static func identity(_ device: JSONValue) -> [String?] {
    ["driver", "pool", "device", "shareID"].map { device[$0]?.stringValue }
  }

  private mutating func allocatedDevices(_ value: JSONValue?, _ allocation: JSONValue?) {
    let results = allocation?.at("devices", "results")?.arrayValue ?? []
    let allocated = Set(results.map(Self.identity))
    let devices = value?.arrayValue ?? []
    for (index, device) in devices.enumerated() {
      let field = "status.devices[\(index)]"
      deviceIdentity(device, field)
      if !allocated.contains(Self.identity(device)) {
        add(.invalid(field, device, "must be an allocated device in the claim"))
      }
      let conditions = device["conditions"]?.arrayValue ?? []
      if conditions.count > 8 {
        add(.tooMany("\(field).conditions", conditions.count, maximum: 8))
      }
      self.conditions(conditions, "\(field).conditions")
      if let data = device["data"] { anyObject(data, "\(field).data") }
      networkData(device["networkData"], "\(field).networkData")
    }
    unique(devices, "status.devices", by: Self.identity, shown: { $0 })
  }

  private mutating func deviceIdentity(_ device: JSONValue, _ field: String) {
    driverName(device["driver"]?.stringValue ?? "", "\(field).driver")
    poolName(device["pool"], "\(field).pool")
    let name = device["device"]?.stringValue ?? ""
    add(NameRules.dns1123Label(name), "\(field).device", .string(name))
    guard let share = device["shareID"]?.stringValue else { return }
    let lengths = share.split(separator: "-", omittingEmptySubsequences: false).map(\.utf8.count)
    let isPlain = share.utf8.allSatisfy {
      (0x30...0x39).contains($0) || (0x61...0x66).contains($0) || $0 == UInt8(ascii: "-")
    }
    if lengths != [8, 4, 4, 4, 12] || !isPlain {
      add(
        .invalid(
          "\(field).shareID", .string(share),
          "uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with "
            + "lowercase hexadecimal characters"))
    }
  }

  private mutating func networkData(_ data: JSONValue?, _ field: String) {
    for (key, maximum) in [("interfaceName", 256), ("hardwareAddress", 128)]
    where (data?[key]?.stringValue ?? "").utf8.count > maximum {
      add(.tooLong("\(field).\(key)", maximumBytes: maximum))
    }
    let addresses = elements(data?["ips"], "\(field).ips", maximum: 16)
    for (index, address) in addresses.enumerated() {
      let place = "\(field).ips[\(index)]"
      guard let range = IPRange(address.stringValue ?? "") else {
        add(
          .invalid(
            place, address,
            "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)"))
        continue
      }
      let canonical = "\(range.address.canonicalText)/\(range.prefixLength)"
      if address != .string(canonical) {
        add(.invalid(place, address, "must be in canonical form (\"\(canonical)\")"))
      }
    }
    unique(addresses, "\(field).ips", by: { $0 }, shown: { $0 })
  }

  private mutating func allocation(_ allocation: JSONValue, _ field: String) {
    let names = Self.requestNames(value("spec.devices"))
    let devices = allocation["devices"]
    let results = elements(devices?["results"], "\(field).devices.results", maximum: 32)
    for (index, result) in results.enumerated() {
      let place = "\(field).devices.results[\(index)]"
      requestReference(result["request"]?.stringValue ?? "", "\(place).request", names)
      deviceIdentity(result, place)
      bindingConditions(result, place)
    }
    // Those of the claim and those of its classes.
    let configurations = elements(devices?["config"], "\(field).devices.config", maximum: 64)
    for (index, entry) in configurations.enumerated() {
      let place = "\(field).devices.config[\(index)]"
      if required(entry["source"], "\(place).source") {
        oneOf(entry["source"], "\(place).source", ["FromClaim", "FromClass"])
      }
      requestReferences(entry["requests"], "\(place).requests", names)
      deviceConfiguration(entry, place)
    }
    if let selector = allocation["nodeSelector"] { nodeSelector(selector, "\(field).nodeSelector") }
  }
}
