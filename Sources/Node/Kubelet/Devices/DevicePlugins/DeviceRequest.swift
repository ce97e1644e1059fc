import KubernetesCore

/// One container's limit of one extended resource.
struct DeviceRequest: Sendable, Hashable, Codable {
  enum Lifetime: String, Sendable, Hashable, Codable {
    /// Ends before the next container starts, which may reuse its devices.
    case initContainer
    case sidecar
    case app
  }

  var container: String
  var lifetime: Lifetime
  /// The container's position in the pod's start order.
  var position: Int
  var resource: String
  var count: Int

  /// Returns a pod's requests in start order, without those that a ResourceClaim serves.
  static func all(of pod: PodSpecification) -> [DeviceRequest] {
    let mappings = pod.view.status.extendedResourceClaimStatus.requestMappings
    var requests: [DeviceRequest] = []
    for (position, container) in (pod.initContainers + pod.containers).enumerated() {
      let limits = container.view.resources.limits
      let lifetime: Lifetime =
        container.role == .main ? .app : container.isSidecar ? .sidecar : .initContainer
      for resource in limits.object.map(\.0).filter(ExtendedResources.isExtended).sorted() {
        guard let count = limits[resource]?.value, count > 0,
          !mappings.contains(where: {
            $0.containerName == container.name && $0.resourceName == resource
          })
        else { continue }
        requests.append(
          DeviceRequest(
            container: container.name, lifetime: lifetime, position: position, resource: resource,
            count: Int(clamping: count)))
      }
    }
    return requests
  }
}
