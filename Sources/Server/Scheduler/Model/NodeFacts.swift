import JSONDocument
import KubernetesCore

/// The parts of a Node object that scheduling reads.
///
/// A class, so that a copy of a `SchedulingNode` retains one reference instead of each field.
final class NodeFacts: Sendable {
  /// Image sizes are summed, so an absurd one must not overflow.
  private static let largestImage: Int64 = 1 << 40

  let name: String
  let labels: JSONObject
  let taints: [JSONValue]
  let isUnschedulable: Bool
  let allocatable: Resources
  let maximumPods: Int64
  /// Image sizes in bytes, by name.
  let images: [String: Int64]
  /// The content of `status.declaredFeatures`.
  let features: Set<String>

  init(name: String, _ object: JSONValue = [:]) {
    let node = CoreV1.Node(object)
    self.name = name
    labels = object.meta.labelObject ?? [:]
    taints = node.spec.taints.map(\.json)
    isUnschedulable = node.spec.unschedulable ?? false
    allocatable = Resources(node.status.allocatable.object)
    maximumPods = node.status.allocatable["pods"]?.value ?? 0
    features = Set(node.status.declaredFeatures)
    var images: [String: Int64] = [:]
    for image in node.status.images {
      for name in image.names {
        images[name] = min(max(0, image.sizeBytes ?? 0), Self.largestImage)
      }
    }
    self.images = images
  }

  /// Whether every filter gives the same result for both.
  func filtersEqually(_ other: NodeFacts) -> Bool {
    labels == other.labels && taints == other.taints && isUnschedulable == other.isUnschedulable
      && allocatable == other.allocatable && maximumPods == other.maximumPods
      && features == other.features
  }
}
