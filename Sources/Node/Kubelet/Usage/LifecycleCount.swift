import KubernetesCore

/// One increment of a counter of pods or containers, with upstream's names and labels. Pure.
enum LifecycleCount: Sendable, Hashable {
  enum ContainerType: String, Sendable {
    case container
    case initContainer = "init_container"
    case ephemeralContainer = "ephemeral_container"

    init(_ role: PodSpecification.Container.Role) {
      switch role {
      case .main: self = .container
      case .initial, .sidecar: self = .initContainer
      case .ephemeral: self = .ephemeralContainer
      }
    }
  }

  /// An attempt to create a sandbox.
  case podStart
  case podStartError
  /// An attempt to start a container.
  case containerStart(ContainerType)
  /// `code` is the waiting reason, such as `ErrImagePull`.
  case containerStartError(ContainerType, code: String)
  case termination(ContainerType, exitCode: String, reason: String)
  case admissionRejection(reason: String)

  private static let rejectionReasons: Set<String> = [
    "AppArmor", "Evicted", "NodeShutdown", "OutOfcpu", "OutOfephemeral-storage", "OutOfmemory",
    "OutOfpods", "PodOSNotSupported", "PodOSSelectorNodeLabelDoesNotMatch",
    "SupplementalGroupsPolicyNotSupported", "SysctlForbidden", "UnexpectedAdmissionError",
  ]

  /// Counts a rejected pod. As upstream, only well-known reasons become labels.
  static func rejection(_ failure: PodFailure) -> LifecycleCount {
    let reason = failure.reason
    let fallback = reason.hasPrefix("OutOf") ? "OutOfExtendedResources" : "Other"
    return .admissionRejection(reason: rejectionReasons.contains(reason) ? reason : fallback)
  }

  /// Returns the container exits that `new` reports and `old` does not. A container that restarts
  /// at once shows its exit only in `lastState`.
  static func terminations(from old: CoreV1.PodStatus, to new: CoreV1.PodStatus) -> [LifecycleCount]
  {
    let lists: [(ContainerType, [CoreV1.ContainerStatus], [CoreV1.ContainerStatus])] = [
      (.initContainer, old.initContainerStatuses, new.initContainerStatuses),
      (.container, old.containerStatuses, new.containerStatuses),
      (.ephemeralContainer, old.ephemeralContainerStatuses, new.ephemeralContainerStatuses),
    ]
    return lists.flatMap { type, before, after in
      after.flatMap { status in
        newExits(of: status, since: before.first { $0.name == status.name }).map {
          LifecycleCount.termination(type, exitCode: "\($0.exitCode ?? 0)", reason: $0.reason)
        }
      }
    }
  }

  private static func newExits(of new: CoreV1.ContainerStatus, since old: CoreV1.ContainerStatus?)
    -> [CoreV1.ContainerStateTerminated]
  {
    func exits(_ status: CoreV1.ContainerStatus) -> [CoreV1.ContainerStateTerminated] {
      [status.state.terminated, status.lastState.terminated].filter(\.isPresent)
    }
    let counted = old.map(exits)?.map(\.containerID) ?? []
    // When a back-off ends, `lastState` can return to an exit that `old` no longer shows.
    let hasRestarted = (new.restartCount ?? 0) > (old?.restartCount ?? 0)
    return exits(new).prefix(hasRestarted ? 2 : 1).filter { !counted.contains($0.containerID) }
  }

  /// This count without the labels that containers and the runtime choose.
  var generalized: LifecycleCount {
    guard case .termination(let type, _, _) = self else { return self }
    return .termination(type, exitCode: "Other", reason: "Other")
  }

  var family: (name: String, help: String) {
    switch self {
    case .podStart: ("kubelet_started_pods_total", "Attempts to create a pod sandbox.")
    case .podStartError: ("kubelet_started_pods_errors_total", "Pod sandboxes that failed.")
    case .containerStart: ("kubelet_started_containers_total", "Attempts to start a container.")
    case .containerStartError:
      ("kubelet_started_containers_errors_total", "Container starts that failed.")
    case .termination: ("kubelet_terminated_containers_total", "Containers that exited.")
    case .admissionRejection: ("kubelet_admission_rejections_total", "Pods rejected by the node.")
    }
  }

  var labels: KeyValuePairs<String, String> {
    switch self {
    case .podStart, .podStartError: [:]
    case .containerStart(let type): ["container_type": type.rawValue]
    case .containerStartError(let type, let code): ["code": code, "container_type": type.rawValue]
    case .termination(let type, let exitCode, let reason):
      ["container_type": type.rawValue, "exit_code": exitCode, "reason": reason]
    case .admissionRejection(let reason): ["reason": reason]
    }
  }
}
