import JSONDocument
import KubernetesCore

/// What a pod's worker reads of a Pod object.
struct PodSpecification: Sendable, Equatable {
  struct Container: Sendable, Hashable {
    enum Role: Sendable, Hashable {
      case main
      case initial
      /// An init container that keeps running beside the others (KEP-753).
      case sidecar
      /// Added to a running pod, e.g. by `kubectl debug`; it runs once (KEP-277).
      case ephemeral
    }

    var name: String
    var image: String
    var pullPolicy: String
    var role: Role
    var json: JSONValue
    /// The limits that the pod has as a whole.
    var podLimits: JSONValue?

    var isSidecar: Bool { role == .sidecar }
    /// The subject of an event about its restart.
    var title: String { "\(isSidecar ? "Init container" : "Container") \(name)" }
    var view: CoreV1.Container { CoreV1.Container(json) }
    var memoryRequestBytes: Int64 { view.resources.requests["memory"]?.value ?? 0 }
  }

  enum RestartPolicy: String, Sendable {
    case always = "Always"
    case onFailure = "OnFailure"
    case never = "Never"
  }

  var view: CoreV1.Pod
  var containers: [Container]
  var initContainers: [Container]
  var ephemeralContainers: [Container]
  var restartPolicy: RestartPolicy
  /// Whether the pod comes from a file on the node. No annotation decides this: users set those.
  var isStatic: Bool

  init(_ json: JSONValue, isStatic: Bool = false) {
    self.isStatic = isStatic
    view = CoreV1.Pod(json)
    let limits = json.at("spec", "resources", "limits")
    containers = view.spec.containers.map(\.json).map { Self.container($0, .main, limits) }
    initContainers = view.spec.initContainers.map(\.json).map {
      Self.container($0, $0["restartPolicy"]?.stringValue == "Always" ? .sidecar : .initial, limits)
    }
    ephemeralContainers = (json.at("spec", "ephemeralContainers")?.arrayValue ?? []).map {
      Self.container($0, .ephemeral, limits)
    }
    restartPolicy = RestartPolicy(rawValue: view.spec.restartPolicy) ?? .always
  }

  private static func container(
    _ json: JSONValue, _ role: Container.Role, _ podLimits: JSONValue?
  ) -> Container {
    Container(
      name: json["name"]?.stringValue ?? "", image: json["image"]?.stringValue ?? "",
      pullPolicy: json["imagePullPolicy"]?.stringValue ?? "IfNotPresent", role: role, json: json,
      podLimits: podLimits)
  }

  /// As messages name a pod: `web_default(UID)`.
  var title: String { "\(view.metadata.name)_\(view.metadata.namespace)(\(view.metadata.uid))" }

  var allContainers: [Container] { initContainers + containers + ephemeralContainers }

  func container(named name: String) -> Container? { allContainers.first { $0.name == name } }

  var gracePeriodSeconds: Int64 {
    view.json.at("metadata", "deletionGracePeriodSeconds")?.intValue
      ?? view.terminationGracePeriodSeconds
  }

  /// What the API remembers of a container.
  func status(of name: String) -> JSONValue? {
    for list in ["containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses"] {
      for status in view.json.at("status", list)?.arrayValue ?? []
      where status["name"]?.stringValue == name {
        return status
      }
    }
    return nil
  }

  /// Whether the API remembers an instance of a container.
  func hasRun(_ name: String) -> Bool {
    status(of: name)?["containerID"]?.stringValue?.isEmpty == false
  }
}
