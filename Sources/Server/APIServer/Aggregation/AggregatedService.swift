import JSONDocument
import KubernetesCore

/// An APIService that another server answers for: who that is, and what it is trusted by. Pure.
struct AggregatedService: Sendable, Hashable {
  var name: String
  var group: String
  var version: String
  var namespace: String
  var service: String
  var port: Int
  /// PEM; empty: the system's authorities.
  var authorities: [UInt8]
  var isVerified: Bool
  /// As its condition says.
  var isAvailable: Bool
  var groupPriority: Int64
  var versionPriority: Int64

  /// nil for an APIService whose group and version this server has itself.
  init?(_ object: JSONValue) {
    let spec = object["spec"]
    guard let service = spec?["service"], let group = spec?["group"]?.stringValue, !group.isEmpty
    else { return nil }
    name = object.meta.name
    self.group = group
    version = spec?["version"]?.stringValue ?? ""
    namespace = service["namespace"]?.stringValue ?? ""
    self.service = service["name"]?.stringValue ?? ""
    port = Int(service["port"]?.intValue ?? 443)
    authorities = Base64.decode(spec?["caBundle"]?.stringValue ?? "") ?? []
    isVerified = spec?["insecureSkipTLSVerify"]?.boolValue != true
    isAvailable =
      object.at("status", "conditions")?.arrayValue?.contains {
        $0["type"] == "Available" && $0["status"] == "True"
      } ?? false
    groupPriority = spec?["groupPriorityMinimum"]?.intValue ?? 0
    versionPriority = spec?["versionPriority"]?.intValue ?? 0
  }

  /// The APIService of resource metrics; nil where another server answers for it.
  init?(ownMetrics object: JSONValue) {
    guard object.at("spec", "service") == nil else { return nil }
    name = object.meta.name
    group = ResourceMetricsAPI.group
    version = ResourceMetricsAPI.version
    (namespace, service, port, authorities) = ("", "", 0, [])
    (isVerified, isAvailable) = (true, true)
    groupPriority = object.at("spec", "groupPriorityMinimum")?.intValue ?? 0
    versionPriority = object.at("spec", "versionPriority")?.intValue ?? 0
  }

  /// What is below this is the other server's.
  var path: String { "/apis/\(group)/\(version)" }
  /// What its certificate must be for.
  var serverName: String { "\(service).\(namespace).svc" }

  /// Those first whose group, and then whose version, is to be preferred.
  static func isBefore(_ left: AggregatedService, _ right: AggregatedService) -> Bool {
    if left.group != right.group {
      return (right.groupPriority, left.group) < (left.groupPriority, right.group)
    }
    return (right.versionPriority, left.version) < (left.versionPriority, right.version)
  }
}
