import JSONDocument
import KubernetesCore

extension PodStatusBuilder {
  private struct Condition {
    var type: String
    var holds: Bool
    var reason = ""
    var message = ""
    /// nil: the pod's present one.
    var generation: Int64?
  }

  func conditions(_ phase: PodPhase) -> [JSONValue] {
    var wanted = lifeConditions(phase) + resizeConditions(phase)
    var others = othersConditions
    if let failure, failure.isDisruption {
      wanted.append(
        Condition(
          type: "DisruptionTarget", holds: true, reason: "TerminationByKubelet",
          message: failure.message))
      others.removeAll { $0["type"] == "DisruptionTarget" }
    }
    let existing = pod.view.status.conditions.map(\.json)
    return wanted.map { written($0, existing) } + others
  }

  /// The condition types that only the kubelet sets on a pod that it runs.
  static let ownConditions: Set<String> = [
    "PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled",
    ResizeStatus.pendingType, ResizeStatus.inProgressType,
  ]

  /// What others than the node say of the pod.
  var othersConditions: [JSONValue] {
    let own = Self.ownConditions
    return pod.view.status.conditions.map(\.json).filter { !own.contains($0["type"]?.stringValue ?? "") }
  }

  private func written(_ wanted: Condition, _ existing: [JSONValue]) -> JSONValue {
    let value = wanted.holds ? "True" : "False"
    let before = existing.first { $0["type"]?.stringValue == wanted.type }
    var condition: JSONValue = [
      "type": .string(wanted.type), "status": .string(value), "lastProbeTime": .null,
      "lastTransitionTime": .string(now.rfc3339()),
    ]
    if before?["status"]?.stringValue == value, let since = before?["lastTransitionTime"] {
      condition["lastTransitionTime"] = since
    }
    condition["observedGeneration"] =
      wanted.generation.map { .int($0) } ?? pod.view.json.at("metadata", "generation")
    if !wanted.reason.isEmpty { condition["reason"] = .string(wanted.reason) }
    if !wanted.message.isEmpty { condition["message"] = .string(wanted.message) }
    return condition
  }

  private func lifeConditions(_ phase: PodPhase) -> [Condition] {
    let isRunning = { (container: PodSpecification.Container) in
      observed.instances(of: container.name).first?.state == .running
    }
    let long = pod.initContainers.filter(\.isSidecar) + pod.containers
    let unready = long.filter {
      !(isRunning($0) && ready.contains($0.name) && started.contains($0.name))
    }
    .map(\.name)
    var reason = ""
    var message = ""
    if phase == .succeeded {
      reason = "PodCompleted"
    } else if phase == .failed {
      reason = "PodFailed"
    } else if !unready.isEmpty {
      reason = "ContainersNotReady"
      message = "containers with unready status: [\(unready.joined(separator: " "))]"
    }
    let gates = closedGates
    let containersReady = unready.isEmpty && !phase.isFinal
    return [
      // With the pod its network ends, if only a moment later.
      Condition(
        type: "PodReadyToStartContainers",
        holds: observed.sandbox != nil && !self.phase.isFinal),
      initialized(phase),
      Condition(
        type: "Ready", holds: containersReady && gates.isEmpty,
        reason: containersReady && !gates.isEmpty ? "ReadinessGatesNotReady" : reason,
        message: containersReady ? gates.joined(separator: ", ") : message),
      Condition(
        type: "ContainersReady", holds: containersReady, reason: reason, message: message),
      Condition(type: "PodScheduled", holds: true),
    ]
  }

  /// Of each readiness gate that is not open why so.
  private var closedGates: [String] { Self.closedGates(of: pod.view) }

  static func closedGates(of pod: CoreV1.Pod) -> [String] {
    (pod.json.at("spec", "readinessGates")?.arrayValue ?? []).compactMap { gate in
      let type = gate["conditionType"]?.stringValue ?? ""
      guard let condition = pod.status.conditions.map(\.json).first(where: { $0["type"]?.stringValue == type })
      else { return "corresponding condition of pod readiness gate \"\(type)\" does not exist." }
      let status = condition["status"]?.stringValue ?? ""
      return status == "True"
        ? nil : "the status of pod readiness gate \"\(type)\" is not \"True\", but \(status)"
    }
  }

  /// Init containers that the main ones still wait for.
  var incompleteInitContainers: [PodSpecification.Container] {
    let hasMain = pod.containers.contains {
      !observed.instances(of: $0.name).isEmpty || pod.hasRun($0.name)
    }
    // A sidecar that stops later does not undo the initialization.
    let wasInitialized = pod.view.status.conditions.contains {
      $0.type == "Initialized" && $0.status == "True"
    }
    if hasMain || wasInitialized { return [] }
    return pod.initContainers.filter { container in
      guard let last = observed.instances(of: container.name).first else {
        return pod.status(of: container.name)?.at("state", "terminated", "exitCode") != 0
      }
      return container.isSidecar
        ? !(last.state == .running && started.contains(container.name))
        : !last.hasSucceeded
    }
  }

  private func initialized(_ phase: PodPhase) -> Condition {
    var condition = Condition(type: "Initialized", holds: true)
    if phase == .succeeded {
      condition.reason = "PodCompleted"
      return condition
    }
    let incomplete = incompleteInitContainers
    if incomplete.isEmpty { return condition }
    condition.holds = false
    condition.reason = "ContainersNotInitialized"
    let names = incomplete.map(\.name).joined(separator: " ")
    condition.message = "containers with incomplete status: [\(names)]"
    return condition
  }

  private func resizeConditions(_ phase: PodPhase) -> [Condition] {
    if phase.isFinal { return [] }
    var conditions: [Condition] = []
    if let pending = resize.pending {
      conditions.append(
        Condition(
          type: ResizeStatus.pendingType, holds: true, reason: pending.reason,
          message: pending.message, generation: pending.generation))
    }
    if let progress = resize.inProgress {
      conditions.append(
        Condition(
          type: ResizeStatus.inProgressType, holds: true,
          reason: progress.error.isEmpty ? "" : "Error", message: progress.error,
          generation: progress.generation))
    }
    return conditions
  }
}
