import ContainerRuntime

/// Proves that the node can run pods, by starting and removing one sandbox. That exercises the
/// pause image, the snapshotter, runc, the cgroup driver and the built-in network's plugins.
actor SandboxCheck {
  /// Marks test sandboxes. They have no pod UID label, so the pod manager ignores them.
  private static let label: String = "taffrail.dev/sandbox-check"
  private static let uid: String = "sandboxcheck"
  private static let retryInterval: Duration = .seconds(3)
  /// The longest that a status update waits for an attempt.
  private static let waitMilliseconds: Int = 10_000

  private let runtime: any RuntimeService
  private let cgroups: NodeCgroups
  /// Appended to the error message.
  private let remedy: String
  /// Plugins such as Calico's look a sandbox's pod up in the API, and would reject this one.
  private let usesHostNetwork: Bool
  private var attempt: Task<Void, Never>?
  private var retryAt: ContinuousClock.Instant = .now
  private var error: String? = "waiting for the test sandbox to start"

  init(
    runtime: any RuntimeService, cgroups: NodeCgroups, remedy: String = "", usesHostNetwork: Bool
  ) {
    self.usesHostNetwork = usesHostNetwork
    self.remedy = remedy
    self.runtime = runtime
    self.cgroups = cgroups
  }

  /// Returns why the node is not ready, or nil once the check has passed. Starts an attempt if one
  /// is due.
  func failure() async -> String? {
    guard error != nil else { return nil }
    if attempt == nil, retryAt <= .now {
      attempt = Task {
        do {
          try await check()
          error = nil
        } catch {
          self.error = "cannot start a pod sandbox: \(error)\(remedy)"
        }
        retryAt = .now + Self.retryInterval
        attempt = nil
      }
    }
    _ = await attempt?.ended(withinMilliseconds: Self.waitMilliseconds)
    return error
  }

  private func check() async throws {
    try await cgroups.detectDriver(of: runtime)
    let sandboxes = try await runtime.listPodSandboxes(podUID: nil)
    // A failed or interrupted attempt can leave its sandbox behind.
    for sandbox in sandboxes where sandbox.labels[Self.label] != nil {
      try await remove(sandbox.id)
    }
    if sandboxes.contains(where: { $0.state == .sandboxReady && $0.labels[Self.label] == nil }) {
      return
    }
    var config = PodSandboxConfig()
    config.metadata.name = "sandbox-check"
    config.metadata.namespace = "kube-system"
    config.metadata.uid = Self.uid
    if usesHostNetwork {
      config.linux.securityContext.namespaceOptions.network = .node
    } else {
      config.hostname = config.metadata.name
    }
    config.labels = [Self.label: "true"]
    config.linux.cgroupParent = cgroups.cgroup(ofNewPod: Self.uid, .bestEffort).directory
    try await remove(try await runtime.runPodSandbox(config, handler: ""))
  }

  private func remove(_ id: String) async throws {
    try await runtime.stopPodSandbox(id: id)
    try await runtime.removePodSandbox(id: id)
    await cgroups.remove(pod: Self.uid)
  }
}
