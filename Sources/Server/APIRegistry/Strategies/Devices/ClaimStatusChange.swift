import JSONDocument

/// The difference between two statuses of a ResourceClaim, as far as authorization depends on it.
struct ClaimStatusChange: Sendable {
  let new: JSONValue
  let old: JSONValue

  /// Whether `status.allocation` or `status.reservedFor` changes.
  var changesBinding: Bool {
    new.at("status", "allocation") != old.at("status", "allocation")
      || Self.list("reservedFor", of: new) != Self.list("reservedFor", of: old)
  }

  /// The drivers whose entries in `status.devices` are added, changed or removed, sorted.
  ///
  /// Empty for a deallocation, which removes the entries of all drivers.
  var changedDrivers: [String] {
    guard new.at("status", "allocation") != nil else { return [] }
    let changed = Set(Self.list("devices", of: new))
      .symmetricDifference(Self.list("devices", of: old))
    return Set(changed.map { $0["driver"]?.stringValue ?? "" }).sorted()
  }

  /// The index of the first allocation result with admin access, unless the claim already had one.
  var newAdminAccessIndex: Int? {
    func index(in claim: JSONValue) -> Int? {
      Self.results(of: claim).firstIndex { $0["adminAccess"] == true }
    }
    return index(in: old) == nil ? index(in: new) : nil
  }

  /// The node that the allocation selects by name; `nil` unless it is exactly one.
  var allocatedNode: String? {
    guard
      let terms = new.at("status", "allocation", "nodeSelector", "nodeSelectorTerms")?.arrayValue,
      terms.count == 1, terms[0]["matchExpressions"]?.arrayValue?.isEmpty ?? true,
      let fields = terms[0]["matchFields"]?.arrayValue, fields.count == 1,
      fields[0]["key"] == "metadata.name", fields[0]["operator"] == "In",
      let values = fields[0]["values"]?.arrayValue, values.count == 1
    else { return nil }
    return values[0].stringValue
  }

  /// Removes the `status.devices` entries of devices that an update deallocates.
  ///
  /// The client that deallocates a claim then needs no permission for the drivers' entries.
  static func dropDeallocatedDevices(from new: inout JSONValue, old: JSONValue) {
    let devices = list("devices", of: new)
    guard !devices.isEmpty else { return }
    let deallocated = Set(results(of: old).map(identity))
      .subtracting(results(of: new).map(identity))
    let remaining = devices.filter { !deallocated.contains(identity(of: $0)) }
    new.set(remaining.isEmpty ? nil : .array(remaining), at: "status", "devices")
  }

  private static func identity(of device: JSONValue) -> [String?] {
    ["driver", "pool", "device", "shareID"].map { device[$0]?.stringValue }
  }

  private static func list(_ field: String, of claim: JSONValue) -> [JSONValue] {
    claim.at("status", field)?.arrayValue ?? []
  }

  private static func results(of claim: JSONValue) -> [JSONValue] {
    claim.at("status", "allocation", "devices", "results")?.arrayValue ?? []
  }
}
