import JSONDocument

/// How a running pod gets the resources that it was given anew (KEP-1287). Pure.
enum PodResize {
  enum Change: Sendable, Hashable {
    case none
    case update
    /// The container's `resizePolicy` wants it to begin anew.
    case restart
  }

  enum Operation: Sendable, Hashable {
    /// Bounds the pod's own cgroup.
    case pod(ContainerResources)
    case container(id: String, ContainerResources)
  }

  static func change(
    _ container: PodSpecification.Container, _ instance: ObservedPod.Container
  ) -> Change {
    guard container.role != .ephemeral, instance.state == .running, let actual = instance.resources
    else { return .none }
    let wanted = ContainerResources(container)
    func restarts(for resource: String) -> Bool {
      (container.json["resizePolicy"]?.arrayValue ?? []).contains {
        $0["resourceName"]?.stringValue == resource
          && $0["restartPolicy"]?.stringValue == "RestartContainer"
      }
    }
    // The runtime does not know a memory request, so only a restart applies one.
    let hasNewRequest = instance.memoryRequestBytes.map { $0 != container.memoryRequestBytes }
    if hasNewRequest == true, restarts(for: "memory") { return .restart }
    if wanted == actual { return instance.hasUncertainResources ? .update : .none }
    let isMemory = wanted.memoryLimitBytes != actual.memoryLimitBytes
    let isCPU =
      wanted.cpuShares != actual.cpuShares
      || wanted.cpuQuotaMicroseconds != actual.cpuQuotaMicroseconds
    return isMemory && restarts(for: "memory") || isCPU && restarts(for: "cpu") ? .restart : .update
  }

  /// Whether a container, or the pod as a whole, is held to something else than it was given.
  static func isPending(_ pod: PodSpecification, _ observed: ObservedPod) -> Bool {
    observed.isCgroupOutdated
      || pod.allContainers.contains { container in
        observed.instances(of: container.name).first.map { change(container, $0) != .none }
          ?? false
      }
  }

  /// A limit of memory that is to become less.
  struct LoweredLimit: Sendable, Hashable {
    /// As messages have it: `pod`, or `container "web"`.
    var subject: String
    /// The container's; empty: the pod's.
    var id: String
    var bytes: Int64
  }

  /// - Parameter current: what the pod's cgroup is held to.
  static func loweredLimits(
    _ pod: PodSpecification, _ observed: ObservedPod, current: ContainerResources
  ) -> [LoweredLimit] {
    func isLess(_ new: Int64, _ old: Int64) -> Bool { rank(new) < rank(old) }
    var lowered: [LoweredLimit] = []
    let whole = ContainerResources(pod).memoryLimitBytes
    if isLess(whole, current.memoryLimitBytes) {
      lowered.append(LoweredLimit(subject: "pod", id: "", bytes: whole))
    }
    for container in pod.allContainers {
      let wanted = ContainerResources(container).memoryLimitBytes
      guard let instance = observed.instances(of: container.name).first,
        change(container, instance) == .update, let now = instance.resources,
        isLess(wanted, now.memoryLimitBytes)
      else { continue }
      lowered.append(
        LoweredLimit(subject: "container \"\(container.name)\"", id: instance.id, bytes: wanted))
    }
    return lowered
  }

  /// Memory first, then processor time. A pod that grows does so before its containers, one that
  /// shrinks after them; and containers that shrink make room for those that grow.
  ///
  /// - Parameter current: what the pod's cgroup is held to.
  static func operations(
    _ pod: PodSpecification, _ observed: ObservedPod, current: ContainerResources
  ) -> [Operation] {
    let target = ContainerResources(pod)
    var bounds = current
    var changes: [(id: String, now: ContainerResources, wanted: ContainerResources)] =
      pod.allContainers.compactMap { container in
        guard let instance = observed.instances(of: container.name).first,
          change(container, instance) == .update, let now = instance.resources
        else { return nil }
        return (instance.id, now, ContainerResources(container))
      }
    let uncertain = observed.containers.filter(\.hasUncertainResources).map(\.id)
    var operations: [Operation] = []
    for keys in [
      [\ContainerResources.memoryLimitBytes],
      [\ContainerResources.cpuQuotaMicroseconds, \ContainerResources.cpuShares],
    ] {
      func grows(_ old: ContainerResources, _ new: ContainerResources) -> Bool {
        keys.contains { rank(new[keyPath: $0]) > rank(old[keyPath: $0]) }
      }
      func bound(_ isWanted: (WritableKeyPath<ContainerResources, Int64>) -> Bool) {
        let before = bounds
        for key in keys where isWanted(key) { bounds[keyPath: key] = target[keyPath: key] }
        if bounds != before { operations.append(.pod(bounds)) }
      }
      bound { rank(target[keyPath: $0]) > rank(bounds[keyPath: $0]) }
      let order =
        changes.indices.filter { !grows(changes[$0].now, changes[$0].wanted) }
        + changes.indices.filter { grows(changes[$0].now, changes[$0].wanted) }
      for index in order {
        let before = changes[index].now
        for key in keys { changes[index].now[keyPath: key] = changes[index].wanted[keyPath: key] }
        // An update carries all values, so one in the last round is enough.
        let isForced = keys.contains(\.cpuShares) && uncertain.contains(changes[index].id)
        if changes[index].now == before, !isForced { continue }
        operations.append(
          .container(id: changes[index].id, changes[index].now))
      }
      bound { _ in true }
    }
    return operations
  }

  /// No limit is more than any.
  private static func rank(_ amount: Int64) -> Int64 { amount == 0 ? .max : amount }
}
