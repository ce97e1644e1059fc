import JSONDocument
import KubernetesCore
import KubernetesRules

/// What an aggregated API's condition `Available` is to say. Pure.
struct ServiceAvailability: Sendable, Hashable {
  var isAvailable: Bool
  var reason: String
  var message: String

  static let passed = ServiceAvailability(
    isAvailable: true, reason: "Passed", message: "all checks passed")

  static func failed(_ reason: String, _ message: String) -> ServiceAvailability {
    ServiceAvailability(isAvailable: false, reason: reason, message: message)
  }

  /// Where the API may be reached, or what is missing for it.
  enum Way: Sendable, Hashable {
    case closed(ServiceAvailability)
    case open([ServiceEndpoints.Endpoint])
  }

  /// - Parameters:
  ///   - object: the Service; nil where there is none.
  ///   - slices: its EndpointSlices.
  static func way(to api: AggregatedService, service object: JSONValue?, slices: [JSONValue]) -> Way
  {
    let place = "service/\(api.service) in \(GoFormat.quoted(api.namespace))"
    guard let object else {
      return .closed(.failed("ServiceNotFound", "\(place) is not present"))
    }
    let spec = object["spec"]
    if spec?["type"] == "ExternalName" {
      return .open([.init(address: spec?["externalName"]?.stringValue ?? "", port: api.port)])
    }
    guard let port = ServiceEndpoints.portName(String(api.port), of: object) else {
      return .closed(.failed("ServicePortError", "\(place) is not listening on port \(api.port)"))
    }
    guard !slices.isEmpty else {
      return .closed(.failed("EndpointsNotFound", "cannot find endpointslices for \(place)"))
    }
    let ready = ServiceEndpoints(slices: slices, port: port, of: object).ready
    guard !ready.isEmpty else {
      return .closed(
        .failed(
          "MissingEndpoints",
          "endpointslices for \(place) have no addresses with port name \(GoFormat.quoted(port))"))
    }
    return .open(ready)
  }

  /// The APIService's status with this in its condition; nil where it says so already, and where
  /// another server has reached the API since `start`, when this one began to look and could not.
  func status(of object: JSONValue, since start: JSONValue? = nil, now: String) -> JSONValue? {
    var conditions = object.at("status", "conditions")?.arrayValue ?? []
    let index = conditions.firstIndex { $0["type"] == "Available" }
    let before = index.map { conditions[$0] }
    if !isAvailable, before?["status"] == "True", let start,
      !CustomResourceDefinition.isTrue("Available", start)
    {
      return nil
    }
    var condition: JSONValue = [
      "type": "Available", "status": isAvailable ? "True" : "False",
      "lastTransitionTime": .string(now), "reason": .string(reason), "message": .string(message),
    ]
    if let before, before["status"] == condition["status"] {
      condition["lastTransitionTime"] = before["lastTransitionTime"]
      if before == condition { return nil }
    }
    if let index { conditions[index] = condition } else { conditions.append(condition) }
    var status = object["status"] ?? [:]
    status["conditions"] = .array(conditions)
    return status
  }
}
