import CEL
import JSONDocument
import KubernetesClient
import KubernetesCore

struct DeviceID: Sendable, Hashable {
  var driver: String
  var pool: String
  var device: String

  /// - Parameter result: an entry of an allocation's `devices.results`.
  init(_ result: JSONValue) {
    func text(_ key: String) -> String { result[key]?.stringValue ?? "" }
    (driver, pool, device) = (text("driver"), text("pool"), text("device"))
  }

  init(_ pool: DevicePool.Name, _ device: String) {
    (driver, self.pool, self.device) = (pool.driver, pool.pool, device)
  }
}

/// Which nodes reach something.
enum DevicePlace: Sendable {
  case node(String)
  case nodes(selector: JSONValue, [NodeTerm])
  case all

  /// - Parameter object: a slice's `spec`, or one of its devices.
  init?(_ object: JSONValue) {
    if let name = object["nodeName"]?.stringValue, !name.isEmpty {
      self = .node(name)
    } else if let selector = object["nodeSelector"], !selector.isNull {
      let terms = selector["nodeSelectorTerms"]?.arrayValue ?? []
      self = .nodes(selector: selector, terms.map { NodeTerm($0) })
    } else if object["allNodes"] == true {
      self = .all
    } else {
      return nil
    }
  }

  func reaches(_ node: SchedulingNode) -> Bool {
    switch self {
    case .node(let name): name == node.name
    case .nodes(_, let terms): terms.contains { $0.matches(node) }
    case .all: true
    }
  }
}

/// A device of a slice, read once.
struct OfferedDevice: Sendable {
  var id: DeviceID
  var view: DeviceSelector.Device
  /// By their full names.
  var attributes: [String: JSONValue] = [:]
  var taints: [JSONValue]
  /// What it takes of the pool's counters, by set and name.
  var consumed: [[String]: Quantity] = [:]
  var place: DevicePlace
}

struct DeviceSlice: Sendable {
  var name: String
  var pool: DevicePool.Name
  var generation: Int64
  /// Of how many slices the pool is made.
  var sliceCount: Int64
  var devices: [OfferedDevice] = []
  var counters: [[String]: Quantity] = [:]

  init?(_ slice: JSONValue) {
    guard let spec = slice["spec"] else { return nil }
    name = slice.meta.name
    pool = DevicePool.Name(
      driver: spec["driver"]?.stringValue ?? "", pool: spec.at("pool", "name")?.stringValue ?? "")
    generation = spec.at("pool", "generation")?.intValue ?? 0
    sliceCount = spec.at("pool", "resourceSliceCount")?.intValue ?? 0
    for set in spec["sharedCounters"]?.arrayValue ?? [] {
      Self.add(set["counters"], of: set["name"], to: &counters)
    }
    let shared = DevicePlace(spec)
    for device in spec["devices"]?.arrayValue ?? [] {
      // Of a kind of place that is not known nothing is known.
      guard let place = shared ?? DevicePlace(device) else { continue }
      var offered = OfferedDevice(
        id: DeviceID(pool, device["name"]?.stringValue ?? ""),
        view: DeviceSelector.Device(device, driver: pool.driver),
        taints: device["taints"]?.arrayValue ?? [], place: place)
      for (name, value) in device["attributes"]?.objectValue ?? [:] {
        offered.attributes[name.contains("/") ? name : "\(pool.driver)/\(name)"] = value
      }
      for entry in device["consumesCounters"]?.arrayValue ?? [] {
        Self.add(entry["counters"], of: entry["counterSet"], to: &offered.consumed)
      }
      devices.append(offered)
    }
  }

  private static func add(
    _ list: JSONValue?, of set: JSONValue?, to counters: inout [[String]: Quantity]
  ) {
    for (name, counter) in list?.objectValue ?? [:] {
      let text = counter["value"].map { $0.stringValue ?? $0.text } ?? ""
      counters[[set?.stringValue ?? "", name]] = Quantity(parsing: text) ?? .zero
    }
  }
}

/// The slices of one pool, all of one generation.
struct DevicePool: Sendable {
  struct Name: Sendable, Hashable, Comparable {
    var driver: String
    var pool: String

    static func < (left: Self, right: Self) -> Bool {
      (left.driver, left.pool) < (right.driver, right.pool)
    }
  }

  var name: Name
  var generation: Int64
  var slices: [DeviceSlice] = []

  /// Whether its driver has told of all devices.
  var isComplete: Bool { slices.allSatisfy { $0.sliceCount == Int64(slices.count) } }
  /// Two devices of one name: nobody could tell which one was given.
  var isValid: Bool {
    let ids = slices.flatMap { $0.devices.map(\.id) }
    return Set(ids).count == ids.count
  }
}
