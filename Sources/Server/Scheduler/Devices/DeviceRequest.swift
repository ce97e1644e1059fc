import CEL
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Devices of one sort, and what they are set up with.
struct DeviceClass: Sendable {
  /// Nil where one of them can't be compiled.
  var selectors: [DeviceSelector]?
  var configurations: [JSONValue]
  /// As which pods may ask for its devices, beside the name that every class has.
  var resource: String?
  var created: String

  init(_ object: JSONValue) {
    selectors = Self.selectors(object["spec"])
    resource = object.at("spec", "extendedResourceName")?.stringValue
    created = object.at("metadata", "creationTimestamp")?.stringValue ?? ""
    configurations = object.at("spec", "config")?.arrayValue ?? []
  }

  static func selectors(_ object: JSONValue?) -> [DeviceSelector]? {
    let sources = (object?["selectors"]?.arrayValue ?? []).map {
      $0.at("cel", "expression")?.stringValue ?? ""
    }
    let selectors = sources.compactMap { DeviceSelector($0) }
    return selectors.count == sources.count ? selectors : nil
  }
}

/// One way to serve a request of a claim.
struct DeviceRequest: Sendable {
  /// As results name it: `request`, or `request/subrequest`.
  var name: String
  var className: String
  var deviceClass: DeviceClass?
  var selectors: [DeviceSelector]
  /// Nil: all that there are.
  var count: Int?
  var adminAccess: Bool
  var tolerations: [JSONValue]

  init(_ object: JSONValue, name: String, classes: [String: DeviceClass]) {
    self.name = name
    className = object["deviceClassName"]?.stringValue ?? ""
    deviceClass = classes[className]
    selectors = (deviceClass?.selectors ?? []) + (DeviceClass.selectors(object) ?? [])
    count =
      object["allocationMode"] == "All" ? nil : Int(clamping: object["count"]?.intValue ?? 1)
    adminAccess = object["adminAccess"] == true
    tolerations = object["tolerations"]?.arrayValue ?? []
  }

  /// The requests of a claim in order, each with the ways to serve it, the best first.
  static func all(of claim: JSONValue, classes: [String: DeviceClass]) -> [[DeviceRequest]] {
    (claim.at("spec", "devices", "requests")?.arrayValue ?? []).map { request in
      let name = request["name"]?.stringValue ?? ""
      if let exactly = request["exactly"] {
        return [DeviceRequest(exactly, name: name, classes: classes)]
      }
      return (request["firstAvailable"]?.arrayValue ?? []).map {
        DeviceRequest($0, name: "\(name)/\($0["name"]?.stringValue ?? "")", classes: classes)
      }
    }
  }

  /// The ways to serve requests that have several, the first with the highest rank.
  static func ranks(of claim: JSONValue) -> [(name: String, rank: Int64)] {
    (claim.at("spec", "devices", "requests")?.arrayValue ?? []).flatMap { request in
      (request["firstAvailable"]?.arrayValue ?? []).enumerated().map { position, way in
        let name = "\(request["name"]?.stringValue ?? "")/\(way["name"]?.stringValue ?? "")"
        // A request has eight at most.
        return (name, Int64(8 - position))
      }
    }
  }

  func tolerates(_ device: OfferedDevice) -> Bool {
    device.taints.allSatisfy { taint in
      !["NoSchedule", "NoExecute"].contains(taint["effect"]?.stringValue ?? "")
        || tolerations.contains { Toleration.tolerates($0, taint: taint) }
    }
  }
}

/// Devices of several requests that must have an attribute in common, or must not.
struct DeviceConstraint: Sendable {
  private var requests: Set<String>
  private var attribute: String
  private var isDistinct: Bool

  init(_ object: JSONValue) {
    requests = Set(object.texts("requests"))
    isDistinct = object["matchAttribute"] == nil
    attribute = (object["matchAttribute"] ?? object["distinctAttribute"])?.stringValue ?? ""
  }

  private func isAbout(_ request: String) -> Bool {
    requests.isEmpty || requests.contains(request)
      || requests.contains(request.split(separator: "/").first.map(String.init) ?? "")
  }

  /// Whether one more device may come to those that were chosen for a claim.
  func allows(_ device: OfferedDevice, _ request: String, beside chosen: [ChosenDevice]) -> Bool {
    guard isAbout(request) else { return true }
    guard let value = device.attributes[attribute] else { return false }
    let others = chosen.filter { isAbout($0.request.name) }.map { $0.device.attributes[attribute] }
    return isDistinct ? !others.contains(value) : others.allSatisfy { $0 == value }
  }
}

struct ChosenDevice: Sendable {
  var request: DeviceRequest
  var device: OfferedDevice
}
