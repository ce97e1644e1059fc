import KubernetesCore

/// Rotates the logs of running containers.
struct LogRotator: Sendable {
  var node: NodeContext
  var pods: PodManager

  /// Runs until cancelled.
  func run() async {
    let policy = node.configuration.logRotation
    while await Tick.next(policy.interval) {
      for runner in await pods.allRunners {
        let snapshot = await runner.snapshot
        for instance in snapshot.observed.containers where instance.state == .running {
          await node.attempt("rotate the log of \(instance.name)", for: snapshot.pod) {
            try await ContainerLog(path: instance.logPath).rotate(now: .now, policy: policy) {
              try await node.runtime.reopenContainerLog(id: instance.id)
            }
          }
        }
      }
    }
  }
}
