import KubernetesCore

/// The numbers of devices that the Node reports for the resources of device plugins. Pure.
struct DeviceCapacity: Sendable, Hashable {
  struct Count: Sendable, Hashable {
    var capacity: Int
    var allocatable: Int
  }

  /// Lists the resources, which tells them from those that users write by hand. It is written with
  /// the counts, so a restarted kubelet knows each resource that a pod was scheduled for.
  static let annotation: String = "taffrail.dev/device-plugins"

  /// By resource name.
  var counts: [String: Count] = [:]

  /// Nil without resources.
  var annotationValue: String? {
    counts.isEmpty ? nil : counts.keys.sorted().joined(separator: ",")
  }

  static func resources(of node: CoreV1.Node) -> [String] {
    (node.metadata.annotations[annotation] ?? "").split(separator: ",").map(String.init)
      .filter(ExtendedResources.isValidName)
  }

  func isReported(by node: CoreV1.Node) -> Bool {
    node.metadata.annotations[Self.annotation] == annotationValue
      && counts.allSatisfy { name, count in
        node.status.capacity[name]?.value == Int64(count.capacity)
          && node.status.allocatable[name]?.value == Int64(count.allocatable)
      }
  }
}
