import KubernetesCore

extension ObservedPod {
  /// Adds each container's last run that the pod's status reports and the runtime has lost, so that
  /// the restart policy applies to it. A static pod does not depend on the API, and starts again.
  ///
  /// - Parameter unreported: Started instances of the containers for which the status has no run.
  mutating func addLostInstances(
    of pod: PodSpecification, unreported: [CoreV1.ContainerStatus] = []
  ) {
    guard !pod.isStatic, !pod.view.isTerminal else { return }
    containers += pod.allContainers.compactMap { container in
      let status =
        pod.hasRun(container.name)
        ? pod.status(of: container.name).map(CoreV1.ContainerStatus.init(_:))
        : unreported.first { $0.name == container.name }
      guard let status, var lost = Container(reported: status),
        instances(of: container.name).allSatisfy({
          $0.id != lost.id
            && ($0.state == .created || $0.state == .exited && $0.attempt < lost.attempt)
        })
      else { return nil }
      if lost.image.isEmpty { lost.image = container.image }
      if container.role == .initial, !status.state.terminated.isPresent {
        // The first start of a later container shows that this one has succeeded.
        let later = (pod.initContainers + pod.containers).map(\.name).drop { $0 != container.name }
        if unreported.map(\.name).contains(where: later.dropFirst().contains) {
          (lost.exitCode, lost.reason, lost.message, lost.isInterrupted) = (
            0, "Completed", "", false
          )
        }
      }
      if container.role == .initial, lost.hasSucceeded {
        // A later init container shows that this one has done its work in that sandbox.
        let later = pod.initContainers.drop { $0.name != container.name }.dropFirst()
        lost.sandboxID = later.compactMap { instances(of: $0.name).first }.first?.sandboxID ?? ""
      }
      return lost
    }
  }
}

extension ObservedPod.Container {
  /// Returns the last run in a status as an exited instance in no sandbox; nil if there was none.
  fileprivate init?(reported status: CoreV1.ContainerStatus) {
    guard let id = status.containerID.split(separator: "/").last else { return nil }
    let isWaiting = status.state.waiting.isPresent
    let end = isWaiting ? status.lastState.terminated : status.state.terminated
    let start = end.startedAt ?? status.state.running.startedAt
    self.init(
      id: String(id), name: status.name, sandboxID: "",
      attempt: Int(Int32(clamping: status.restartCount ?? 0)), state: .exited, image: status.image,
      imageID: status.imageID, exitCode: Int(clamping: end.exitCode ?? 137),
      createdAt: start ?? Timestamp(milliseconds: 0), startedAt: start, finishedAt: end.finishedAt,
      reason: end.isPresent ? end.reason : "ContainerStatusUnknown",
      message: end.isPresent
        ? end.message : "The container could not be located when the pod was terminated")
    // A container that awaits a restart has not finished its work, whatever its exit code.
    isInterrupted = isWaiting
  }
}
