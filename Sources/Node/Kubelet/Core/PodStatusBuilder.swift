import JSONDocument
import KubernetesCore

/// Writes a pod's status from what the runtime holds. Pure.
struct PodStatusBuilder: Sendable {
  var pod: PodSpecification
  var observed: ObservedPod
  var waiting: [String: PodWorker.Waiting] = [:]
  /// Containers whose readiness probe, if any, says yes.
  var ready: Set<String> = []
  /// Containers whose startup probe, if any, has passed.
  var started: Set<String> = []
  /// Why the node ends the pod, if it does.
  var failure: PodFailure?
  var resize = ResizeStatus()
  /// What the pod's cgroup is held to; nil: not known.
  var bounds: ContainerResources?
  /// `allocatedResourcesStatus` by container name.
  var deviceHealth: [String: [CoreV1.ResourceStatus]] = [:]
  var hostAddresses: [String]
  var now: Timestamp

  var phase: PodPhase { PodPhase.of(pod: pod, observed: observed, failure: failure) }

  /// How long the next instance of a container may take to appear before its absence is told.
  static let successorSeconds: Int64 = 1

  /// Until when there is nothing worth telling; nil: there is now.
  ///
  /// A container that was stopped to be replaced, e.g. by one with another image, has a successor in
  /// a moment. The pod would be unready in between, as far as its status says, and those who take it
  /// out of a Service or wait for it would act on what is over already.
  var settlesAt: Timestamp? {
    guard failure == nil, !pod.view.metadata.isBeingDeleted else { return nil }
    return pod.allContainers.compactMap { container in
      guard waiting[container.name] == nil,
        let last = observed.instances(of: container.name).first(where: { $0.state != .created }),
        last.state == .exited, last.isReplaced,
        let end = last.finishedAt?.adding(seconds: Self.successorSeconds),
        end > now
      else { return nil }
      return end
    }
    .min()
  }

  /// The status to write, keeping what of the old one is not the node's to say.
  func status() -> JSONValue {
    let phase = phase
    var status: JSONValue = .object(pod.view.json["status"]?.objectValue ?? [:])
    status["phase"] = .string(phase.rawValue)
    if let failure, phase.isFinal {
      status["reason"] = .string(failure.reason)
      status["message"] = .string(failure.message)
    } else if phase == .failed, status["reason"] == nil, let name = interruptedContainer {
      status["reason"] = "Terminated"
      status["message"] = .string("The kubelet stopped container \(name) before it had finished.")
    }
    status["observedGeneration"] = pod.view.json.at("metadata", "generation")
    if status["startTime"] == nil { status["startTime"] = .string(now.rfc3339()) }
    // Of a pod that the node did not take there is nothing more to tell.
    if failure != nil, observed.sandboxes.isEmpty, status["containerStatuses"] == nil {
      if status["conditions"] != nil { status["conditions"] = .array(othersConditions) }
      return status
    }
    let own = pod.view.usesHostNetwork ? hostAddresses : observed.sandboxes.first?.addresses ?? []
    for (field, addresses) in [("hostIP", hostAddresses), ("podIP", own)] where !addresses.isEmpty {
      status[field] = .string(addresses[0])
      status[field + "s"] = .array(addresses.map { ["ip": .string($0)] })
    }
    let lost = phase.isFinal ? unaccounted : []
    for (list, containers) in [
      ("initContainerStatuses", pod.initContainers),
      ("containerStatuses", pod.containers.sorted { $0.name < $1.name }),
      ("ephemeralContainerStatuses", pod.ephemeralContainers.sorted { $0.name < $1.name }),
    ] where list == "containerStatuses" || !containers.isEmpty {
      status[list] = .array(
        containers.map {
          keepingFinalExit(
            of: $0, in: containerStatus($0, phase: phase, isUnaccounted: lost.contains($0.name)))
        })
    }
    describeResources(phase, &status)
    // Upstream fails such a pod after it has derived the conditions.
    let isUnfinished =
      !lost.isEmpty
      || phase == .failed && pod.containers.contains { !pod.hasRun($0.name) }
        && PodPhase.isDeletedWhilePending(pod: pod, observed: observed)
    status["conditions"] = .array(conditions(isUnfinished && failure == nil ? .pending : phase))
    return status
  }

  /// The API takes an exit that the restart policy does not repeat as final. An interrupted
  /// instance with such an exit code is therefore reported as waiting, never as terminated.
  private func restartAfterInterruption(
    _ instance: ObservedPod.Container, of container: PodSpecification.Container, phase: PodPhase
  ) -> PodWorker.Waiting? {
    guard instance.isInterrupted, !phase.isFinal,
      pod.consequence(of: instance.exitCode, in: container) == .none,
      observed.isRestarted(instance, of: container, in: pod, lastRestartOfAll: nil)
    else { return nil }
    return PodWorker.Waiting(reason: "ContainerCreating")
  }

  /// Returns the reported status while a container runs again after a final exit, as an init
  /// container does in a new sandbox. The API would reject the pod's whole status otherwise.
  private func keepingFinalExit(of container: PodSpecification.Container, in new: JSONValue)
    -> JSONValue
  {
    guard !CoreV1.ContainerStatus(new).state.terminated.isPresent,
      let old = pod.status(of: container.name),
      let code = CoreV1.ContainerStatus(old).state.terminated.exitCode,
      pod.consequence(of: Int(clamping: code), in: container) == .none,
      !pod.allContainers.flatMap(\.view.restartPolicyRules).contains(where: {
        $0.action == "RestartAllContainers"
      })
    else { return new }
    return old
  }

  /// A container that fails the pod although its exit code is 0.
  private var interruptedContainer: String? {
    (pod.initContainers + pod.containers).first { container in
      guard !container.isSidecar, let last = observed.instances(of: container.name).first else {
        return false
      }
      return last.isInterrupted && last.exitCode == 0
    }?.name
  }

  /// Containers of a pod at its end of which nothing tells how they ended, mostly since they never
  /// began. Those that the pod had not come to yet are not among them.
  private var unaccounted: Set<String> {
    func hasBegun(_ container: PodSpecification.Container) -> Bool {
      observed.instances(of: container.name).contains { $0.state != .created }
        || pod.hasRun(container.name)
    }
    let reached = (pod.initContainers.lastIndex(where: hasBegun) ?? 0) + 1
    let due =
      pod.initContainers.prefix(reached) + (incompleteInitContainers.isEmpty ? pod.containers : [])
    return Set(due.filter { !hasBegun($0) }.map(\.name))
  }

  private func containerStatus(
    _ container: PodSpecification.Container, phase: PodPhase, isUnaccounted: Bool
  ) -> JSONValue {
    let instances = observed.instances(of: container.name).filter { $0.state != .created }
    let old = pod.status(of: container.name)
    var status: JSONValue = ["name": .string(container.name)]
    // The last health stays after the devices are released, since it may explain a failure.
    status["allocatedResourcesStatus"] =
      deviceHealth[container.name]?.jsonField ?? old?["allocatedResourcesStatus"]
    let latest = instances.first
    let waiting = waiting[container.name]
    var isReady = false
    var hasStarted = false
    var restarts = latest?.attempt ?? 0
    let previous = instances.dropFirst().first.map(terminated)
    if let latest {
      switch latest.state {
      case .running, .unknown:
        status.set(
          .string((latest.startedAt ?? latest.createdAt).rfc3339()), at: "state", "running",
          "startedAt")
        hasStarted = started.contains(container.name)
        isReady =
          ready.contains(container.name) && hasStarted
          && (container.role == .main || container.role == .sidecar)
        status["lastState"] = previous
      default:
        if let waiting = waiting ?? restartAfterInterruption(latest, of: container, phase: phase) {
          status["state"] = state(waiting)
          status["lastState"] = terminated(latest)
        } else {
          status["state"] = terminated(latest)
          status["lastState"] = previous
          isReady = container.role == .initial && latest.hasSucceeded
        }
      }
    } else if let old, old.at("state", "terminated") != nil,
      phase.isFinal || container.role == .ephemeral
    {
      return old
    } else if isUnaccounted || (phase.isFinal && old?.at("state", "running") != nil) {
      status["state"] = [
        "terminated": [
          "exitCode": 137, "reason": "ContainerStatusUnknown",
          "message": "The container could not be located when the pod was terminated",
        ]
      ]
    } else {
      restarts = Int(clamping: old?["restartCount"]?.intValue ?? 0)
      // The only evidence that it has run, if the runtime has lost its state.
      status["containerID"] = old?["containerID"]
      let fallback = PodWorker.Waiting(
        reason: pod.initContainers.isEmpty ? "ContainerCreating" : "PodInitializing")
      status["state"] = state(waiting ?? fallback)
    }
    if status["lastState"] == nil {
      status["lastState"] = remembered(old, restarts: restarts) ?? [:]
    }
    status["ready"] = .bool(isReady)
    status["restartCount"] = JSONValue(restarts)
    status["image"] = .string(
      latest.map { $0.image.isEmpty ? container.image : $0.image } ?? container.image)
    status["imageID"] = .string(latest?.imageID ?? "")
    if let latest { status["containerID"] = .string(reference(latest)) }
    status["volumeMounts"] = Self.volumeMounts(container, latest)
    if let user = latest?.user {
      var linux = CoreV1.LinuxContainerUser([:])
      (linux.uid, linux.gid) = (user.uid, user.gid)
      linux.supplementalGroups = user.supplementalGroups
      status["user"] = ["linux": linux.json]
    }
    if container.role != .ephemeral { status["started"] = .bool(hasStarted) }
    if let latest { describe(container, latest, &status) }
    return status
  }

  /// How the API names a container of the runtime.
  private func reference(_ container: ObservedPod.Container) -> String {
    "\(observed.runtimeName)://\(container.id)"
  }

  /// The container's volume mounts, with the state of `recursiveReadOnly` (KEP-3857).
  private static func volumeMounts(
    _ container: PodSpecification.Container, _ latest: ObservedPod.Container?
  ) -> JSONValue? {
    let mounts = container.json["volumeMounts"]?.arrayValue ?? []
    if mounts.isEmpty { return nil }
    return .array(
      mounts.map { mount in
        var status: JSONValue = [
          "name": mount["name"] ?? "", "mountPath": mount["mountPath"] ?? "",
        ]
        if mount["readOnly"]?.boolValue == true {
          status["readOnly"] = true
          let path = CoreV1.VolumeMount(mount).mountPath
          let isRecursive =
            latest?.recursiveReadOnlyPaths.isDisjoint(with: [path, "/" + path]) == false
          status["recursiveReadOnly"] = .string(isRecursive ? "Enabled" : "Disabled")
        }
        return status
      })
  }

  /// The end before the last, as the API has it, where the runtime has forgotten it.
  private func remembered(_ old: JSONValue?, restarts: Int) -> JSONValue? {
    guard let old, let count = old["restartCount"]?.intValue else { return nil }
    if count == Int64(restarts) { return old["lastState"] }
    if count == Int64(restarts) - 1, old.at("state", "terminated") != nil { return old["state"] }
    return nil
  }

  /// The resources that the container was given, and those that it is held to (KEP-1287).
  private func describe(
    _ container: PodSpecification.Container, _ latest: ObservedPod.Container,
    _ status: inout JSONValue
  ) {
    let given = container.json["resources"] ?? [:]
    status["resources"] =
      latest.state == .running ? latest.resources?.described(given: given) ?? given : given
    if let requests = given["requests"] { status["allocatedResources"] = requests }
  }

  private func state(_ waiting: PodWorker.Waiting) -> JSONValue {
    var detail: JSONValue = ["reason": .string(waiting.reason)]
    if !waiting.message.isEmpty { detail["message"] = .string(waiting.message) }
    return ["waiting": detail]
  }

  private func terminated(_ container: ObservedPod.Container) -> JSONValue {
    var detail: JSONValue = ["exitCode": JSONValue(container.exitCode)]
    let reason =
      container.reason.isEmpty
      ? (container.exitCode == 0 ? "Completed" : "Error") : container.reason
    detail["reason"] = .string(reason)
    let message = container.message
    if !message.isEmpty { detail["message"] = .string(message) }
    // What could not start did so at the beginning of time.
    let start = container.startedAt ?? Timestamp(milliseconds: 0)
    detail["startedAt"] = .string(start.rfc3339())
    if let time = container.finishedAt { detail["finishedAt"] = .string(time.rfc3339()) }
    detail["containerID"] = .string(reference(container))
    return ["terminated": detail]
  }
}
