import KubernetesCore

/// The resources that the kubelet has given to a pod's containers, for a runtime whose
/// `ContainerStatus` omits them.
struct AppliedResources: Sendable {
  struct Entry: Sendable {
    var attempt: Int
    var resources: ContainerResources
    /// Whether the container may have other resources, until an update succeeds.
    var isUncertain: Bool = false
  }

  /// The latest instance of each container, by name.
  var entries: [String: Entry] = [:]

  /// Sets the resources of the running instances for which the runtime reports none.
  mutating func complete(_ observed: inout ObservedPod, of pod: PodSpecification) {
    for (index, instance) in observed.containers.enumerated()
    where instance.state == .running && instance.resources == nil {
      guard let container = pod.container(named: instance.name) else { continue }
      let entry = entries[instance.name] ?? Self.adopt(instance, of: container, in: pod)
      guard entry.attempt == instance.attempt else { continue }
      entries[instance.name] = entry
      observed.containers[index].resources = entry.resources
      observed.containers[index].hasUncertainResources = entry.isUncertain
    }
  }

  /// Takes the resources of an earlier kubelet's instance from the pod's status. The status can lag
  /// behind a resize, unless the pod's spec has never changed.
  private static func adopt(
    _ instance: ObservedPod.Container, of container: PodSpecification.Container,
    in pod: PodSpecification
  ) -> Entry {
    let status = CoreV1.ContainerStatus(pod.status(of: container.name) ?? .null)
    var reported = container
    if instance.matches(containerID: status.containerID), status.resources.isPresent {
      var view = container.view
      view.resources = status.resources
      reported.json = view.json
    }
    return Entry(
      attempt: instance.attempt, resources: ContainerResources(reported),
      isUncertain: pod.view.metadata.generation > 1)
  }
}
