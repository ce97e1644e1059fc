/// The devices that plugins report, and the pods that hold them. Pure.
///
/// A device belongs to at most one pod. Within a pod, containers that run at the same time share
/// none.
struct DeviceLedger: Sendable {
  struct Device: Sendable, Hashable {
    var id: String
    var isHealthy: Bool
    var numaNodes: [Int64] = []
  }

  /// The plugin's response to `Allocate`.
  struct Grant: Sendable, Hashable, Codable {
    var edits: ContainerEdits
    var needsPreStart: Bool
  }

  struct Assignment: Sendable, Hashable, Codable {
    var request: DeviceRequest
    var ids: [String]
    /// Nil while the devices are only reserved.
    var grant: Grant?
  }

  /// The healthy devices that can serve a request.
  struct Candidates: Sendable, Hashable {
    /// Devices that the pod already holds, up to the requested count.
    var reused: [String]
    var free: [String]
  }

  private struct Inventory: Sendable {
    /// In the plugin's order.
    var ids: [String] = []
    var devices: [String: Device] = [:]
  }

  /// By pod UID.
  private(set) var assignments: [String: [Assignment]] = [:]
  private var inventories: [String: Inventory] = [:]
  /// The number of assignments with each device, by resource and device ID.
  private var uses: [String: [String: Int]] = [:]

  init(assignments: [String: [Assignment]] = [:]) {
    for (uid, held) in assignments { set(held, of: uid) }
  }

  /// Replaces a resource's devices. Of two with the same ID the last counts. Assignments stay.
  mutating func setDevices(_ devices: [Device], of resource: String) {
    var inventory = Inventory()
    for device in devices where inventory.devices.updateValue(device, forKey: device.id) == nil {
      inventory.ids.append(device.id)
    }
    inventories[resource] = devices.isEmpty ? nil : inventory
  }

  func devices(of resource: String) -> [Device] {
    guard let inventory = inventories[resource] else { return [] }
    return inventory.ids.compactMap { inventory.devices[$0] }
  }

  func device(_ id: String, of resource: String) -> Device? { inventories[resource]?.devices[id] }

  /// Counts the devices that are healthy or that a pod holds.
  func usableCount(of resource: String) -> Int {
    let held = uses[resource] ?? [:]
    return held.count + devices(of: resource).count { $0.isHealthy && held[$0.id] == nil }
  }

  func assignment(for request: DeviceRequest, of uid: String) -> Assignment? {
    assignments[uid]?.first { $0.serves(request) }
  }

  /// - Throws: If there are too few.
  func candidates(for request: DeviceRequest, of uid: String) throws(DeviceError) -> Candidates {
    let resource = request.resource
    let others = (assignments[uid] ?? []).filter {
      $0.request.resource == resource && !$0.serves(request)
    }
    var excluded = Set(others.filter { $0.request.overlaps(request) }.flatMap(\.ids))
    let own = assignment(for: request, of: uid)?.ids ?? []
    let all = own + others.flatMap(\.ids)
    let held = uses[resource] ?? [:]
    // A checkpoint may still name a device that the pod has given up, and that another has now.
    let ownUses = Dictionary(all.map { ($0, 1) }, uniquingKeysWith: +)
    let reusable = all.filter {
      device($0, of: resource)?.isHealthy == true && held[$0] == ownUses[$0]
        && excluded.insert($0).inserted
    }
    let free = devices(of: resource).filter { $0.isHealthy && held[$0.id] == nil }.map(\.id)
    guard reusable.count + free.count >= request.count else {
      throw DeviceError(
        "requested number of devices unavailable for \(resource). Requested: \(request.count), "
          + "Available: \(reusable.count + free.count)")
    }
    return Candidates(reused: Array(reusable.prefix(request.count)), free: free)
  }

  /// Reserves devices for a container that is not running. It keeps those of an earlier assignment
  /// that are healthy.
  ///
  /// - Parameter preferred: The plugin's preference. IDs that are not free are ignored.
  /// - Throws: If there are too few; nothing changes then.
  mutating func reserve(_ request: DeviceRequest, for uid: String, preferred: [String] = [])
    throws(DeviceError) -> [String]
  {
    let candidates = try candidates(for: request, of: uid)
    var ids = candidates.reused
    var free = Set(candidates.free)
    for id in preferred + candidates.free where ids.count < request.count {
      if free.remove(id) != nil { ids.append(id) }
    }
    let others = (assignments[uid] ?? []).filter { !$0.serves(request) }
    set(others + [Assignment(request: request, ids: ids)], of: uid)
    return ids
  }

  /// Returns a pod's assignments as they are with a grant, for the checkpoint that precedes `set`.
  func assignments(of uid: String, granting grant: Grant, for request: DeviceRequest)
    -> [Assignment]
  {
    (assignments[uid] ?? []).map {
      $0.serves(request) ? Assignment(request: request, ids: $0.ids, grant: grant) : $0
    }
  }

  /// Replaces a pod's assignments; an empty list releases its devices.
  mutating func set(_ new: [Assignment], of uid: String) {
    for (list, change) in [(assignments[uid] ?? [], -1), (new, 1)] {
      for assignment in list {
        let resource = assignment.request.resource
        for id in assignment.ids {
          let count = (uses[resource]?[id] ?? 0) + change
          uses[resource, default: [:]][id] = count > 0 ? count : nil
        }
      }
    }
    assignments[uid] = new.isEmpty ? nil : new
  }
}

extension DeviceLedger.Assignment {
  fileprivate func serves(_ other: DeviceRequest) -> Bool {
    request.container == other.container && request.resource == other.resource
  }
}

extension DeviceRequest {
  /// Whether the containers of two requests run at the same time.
  func overlaps(_ other: DeviceRequest) -> Bool {
    (position < other.position ? self : other).lifetime != .initContainer
  }
}
