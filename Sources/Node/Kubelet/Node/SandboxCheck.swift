import ContainerRuntime
import PodNetwork
import Synchronization

/// Tells `SandboxCheck` that the runtime failed to create a pod's sandbox.
final class SandboxFailures: Sendable {
  private let isSet: Atomic<Bool> = Atomic(false)

  func report() { isSet.store(true, ordering: .relaxed) }

  /// Returns whether there was a failure since the last call.
  func take() -> Bool { isSet.exchange(false, ordering: .relaxed) }
}

/// Proves that the node can run pods, by starting and removing one sandbox. That exercises the
/// pause image, the snapshotter, runc, the cgroup driver and the built-in network's plugins.
///
/// It runs at the kubelet's start unless a pod is running, and again after a pod's sandbox has
/// failed, to tell a broken node from a bad pod.
actor SandboxCheck {
  /// Marks test sandboxes. They have no pod UID label, so the pod manager ignores them.
  private static let label: String = "taffrail.dev/sandbox-check"
  private static let uid: String = "sandboxcheck"
  private static let retryInterval: Duration = .seconds(3)
  /// Bounds the test sandboxes that a permanently failing pod causes.
  private static let recheckInterval: Duration = .seconds(60)
  /// The longest that a status update waits for an attempt.
  private static let waitMilliseconds: Int = 10_000

  private let runtime: any RuntimeService
  private let cgroups: NodeCgroups
  /// Appended to the error message.
  private let remedy: String
  /// Plugins such as Calico's look a sandbox's pod up in the API, and would reject this one.
  private let usesHostNetwork: Bool
  private let failures: SandboxFailures
  /// When the current repetition of the check began; nil outside one.
  private var recheckStart: ContinuousClock.Instant?
  private var attempt: Task<Void, Never>?
  private var retryAt: ContinuousClock.Instant = .now
  private var error: String? = "waiting for the test sandbox to start"

  init(
    runtime: any RuntimeService, cgroups: NodeCgroups, failures: SandboxFailures,
    remedy: String = "", usesHostNetwork: Bool
  ) {
    self.failures = failures
    self.usesHostNetwork = usesHostNetwork
    self.remedy = remedy
    self.runtime = runtime
    self.cgroups = cgroups
  }

  /// Returns why the node is not ready, or nil once the check has passed. Starts an attempt if one
  /// is due.
  func failure() async -> String? {
    if error == nil, recheckStart == nil, retryAt <= .now, failures.take() { recheckStart = .now }
    guard error != nil || recheckStart != nil else { return nil }
    if attempt == nil, retryAt <= .now {
      attempt = Task {
        do {
          try await check()
          didPass()
        } catch {
          didFail("cannot start a pod sandbox: \(error)")
        }
        attempt = nil
      }
    }
    if recheckStart == nil { _ = await attempt?.ended(withinMilliseconds: Self.waitMilliseconds) }
    return error
  }

  private func didPass() {
    retryAt = .now + (recheckStart == nil ? .zero : Self.recheckInterval)
    (error, recheckStart) = (nil, nil)
  }

  private func didFail(_ message: String) {
    retryAt = .now + Self.retryInterval
    guard let recheckStart else {
      error = message + remedy
      return
    }
    // A node whose pods use all of its addresses is full, not broken.
    guard !message.contains("no IP addresses available") else { return didPass() }
    guard .now - recheckStart >= FailureTiming.retried.grace else { return }
    error = message + "; check runc, the CNI plugins and containerd's drop-in files"
  }

  private func check() async throws {
    try await cgroups.detectDriver(of: runtime)
    let sandboxes = try await runtime.listPodSandboxes(podUID: nil)
    // A failed or interrupted attempt can leave its sandbox behind.
    for sandbox in sandboxes where sandbox.labels[Self.label] != nil {
      try await remove(sandbox.id)
    }
    let hasPods = sandboxes.contains { $0.state == .sandboxReady && $0.labels[Self.label] == nil }
    if hasPods, recheckStart == nil { return }
    var config = PodSandboxConfig()
    config.metadata.name = "sandbox-check"
    config.metadata.namespace = "kube-system"
    config.metadata.uid = Self.uid
    if usesHostNetwork {
      config.linux.securityContext.namespaceOptions.network = .node
    } else {
      config.hostname = config.metadata.name
    }
    config.linux.securityContext.seccomp.profileType = .runtimeDefault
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
