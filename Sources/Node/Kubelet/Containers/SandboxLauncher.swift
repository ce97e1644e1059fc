import ContainerRuntime
import Foundation
import KubernetesCore

/// Creates a pod's sandbox and sets the limits of its cgroup.
struct SandboxLauncher: Sendable {
  var node: NodeContext
  var pod: PodSpecification

  func create(attempt: Int) async throws(PodError) {
    do {
      try await run(attempt: attempt)
    } catch {
      if error is ContainerRuntimeError { node.sandboxFailures.report() }
      let cause = (error as? ContainerRuntimeError)?.rpcDescription ?? PodError.message(of: error)
      let isUnsearchable = pod.view.spec.hostUsers == false && cause.contains("permission denied")
      let remedy = "; with hostUsers: false, all users must be able to search that path"
      throw error as? PodError ?? Self.failure(cause + (isUnsearchable ? remedy : ""))
    }
    let start = ContinuousClock.now
    await node.attempt("limit the pod's cgroup", for: pod) {
      try await node.cgroup(of: pod).hold(to: ContainerResources(pod))
    }
    node.metrics.record(.cgroup(type: "create"), duration: .now - start)
  }

  /// Returns the sandbox's configuration, which `CreateContainer` must repeat.
  ///
  /// - Parameter warn: Receives each limit that the DNS settings exceed.
  func configuration(attempt: Int, warn: (String) -> Void = { _ in }) throws -> PodSandboxConfig {
    var config = ContainerSettings.sandbox(pod, attempt: attempt, configuration: node.configuration)
    if let namespace = try node.userNamespace(of: pod) {
      config.linux.securityContext.namespaceOptions.usernsOptions = namespace
    }
    var resolver = PodResolver.configuration(
      pod.view, node.configuration, host: .read(path: node.configuration.resolverPath))
    for warning in resolver.truncateToLimits() { warn(warning) }
    config.dnsConfig.servers = resolver.nameServers
    config.dnsConfig.searches = resolver.searchDomains
    config.dnsConfig.options = resolver.options
    config.linux.cgroupParent = node.cgroup(of: pod).directory
    return config
  }

  private func run(attempt: Int) async throws {
    if pod.view.spec.hostUsers == false { try await requireUserNamespaces() }
    try PodHostname(pod.view, configuration: node.configuration).check()
    try await node.devices.prepareSandbox(of: pod)
    var config = try configuration(attempt: attempt) {
      node.events.warn(pod, "DNSConfigForming", $0)
    }
    config.linux.cgroupParent =
      await node.cgroups.prepare(pod: pod.view.metadata.uid, QOSClass(pod)).directory
    try FileManager.default.createDirectory(
      atPath: config.logDirectory, withIntermediateDirectories: true)
    for service in node.services { try await service.prepareSandbox(of: pod.view) }
    _ = try await node.runtime.runPodSandbox(config, handler: handler())
  }

  /// A runtime without the feature would ignore the mappings, and run the pod as the host's root.
  private func requireUserNamespaces() async throws {
    let handler = try await handler()
    guard try await !node.runtime.features()[handler: handler].userNamespaces else { return }
    let subject = handler.isEmpty ? "runtime" : "RuntimeClass handler \"\(handler)\""
    throw Self.failure(
      "can't set `spec.hostUsers: false`, \(subject) does not support user namespaces; use "
        + "containerd 2.0 or later with runc 1.2 or later")
  }

  /// Returns the runtime handler of the pod's RuntimeClass; empty for the default.
  func handler() async throws -> String {
    guard let reference = pod.runtimeClassReference else { return "" }
    guard let object = try await node.objects.latest(reference, for: pod.view.metadata.uid) else {
      throw Self.failure("RuntimeClass \"\(reference.key.name)\" not found")
    }
    return NodeV1.RuntimeClass(object).handler
  }

  private static func failure(_ cause: String) -> PodError {
    PodError("FailedCreatePodSandBox", "Failed to create pod sandbox: \(cause)")
  }
}
