import JSONDocument
import KubernetesCore

/// How much a pod may keep on the node's disk. Pure.
struct StorageLimits: Sendable {
  /// What it keeps there, in bytes.
  struct Usage: Sendable, Hashable {
    /// By the names of volumes that are on disk and go with the pod.
    var volumes: [String: UInt64] = [:]
    /// What containers have written beside their volumes, logs included, by their names.
    var containers: [String: UInt64] = [:]
  }

  private typealias Limit = (name: String, size: Quantity)

  private var volumes: [Limit] = []
  private var containers: [Limit] = []
  /// The limit of the whole pod, in which init containers count as they do for other resources.
  private var total: Quantity?

  /// Nil: as much as there is room for.
  init?(_ pod: PodSpecification) {
    guard !pod.isCritical else { return nil }
    for volume in pod.view.spec.volumes.map(\.json) where volume.at("emptyDir", "medium") != "Memory" {
      volumes += Self.limit(volume["name"], volume.at("emptyDir", "sizeLimit"))
    }
    for container in pod.containers {
      containers += Self.limit(
        .string(container.name), container.json.at("resources", "limits", "ephemeral-storage"))
    }
    total = PodResources.total(of: pod.view.json, .limits)["ephemeral-storage"]
    if total?.isZero == true { total = nil }
    if volumes.isEmpty, total == nil { return nil }
  }

  private static func limit(_ name: JSONValue?, _ size: JSONValue?) -> [Limit] {
    guard let name = name?.stringValue,
      let size = size?.stringValue.flatMap({ Quantity(parsing: $0) }), size > .zero
    else { return [] }
    return [(name, size)]
  }

  /// Why the pod must go, in upstream's words; nil: it keeps to its limits.
  func violation(by usage: Usage) -> PodFailure? {
    func isOver(_ bytes: UInt64?, _ limit: Quantity) -> Bool {
      Quantity(Int64(clamping: bytes ?? 0)) > limit
    }
    for (name, limit) in volumes where isOver(usage.volumes[name], limit) {
      return .evicted("Usage of EmptyDir volume \"\(name)\" exceeds the limit \"\(limit)\". ")
    }
    if let limit = total {
      let bytes = (Array(usage.volumes.values) + usage.containers.values).reduce(0, &+)
      if isOver(bytes, limit) {
        return .evicted(
          "Pod ephemeral local storage usage exceeds the total limit of containers \(limit). ")
      }
    }
    for (name, limit) in containers where isOver(usage.containers[name], limit) {
      return .evicted(
        "Container \(name) exceeded its local ephemeral storage limit \"\(limit)\". ")
    }
    return nil
  }
}

extension PodFailure {
  static func evicted(_ message: String) -> PodFailure {
    PodFailure(reason: "Evicted", message: message)
  }
}
