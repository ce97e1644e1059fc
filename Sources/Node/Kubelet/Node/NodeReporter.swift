import ContainerRuntime
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork

/// Registers the node and keeps its Lease and its status fresh.
struct NodeReporter: Sendable {
  var configuration: KubeletConfiguration
  var client: any KubernetesClient
  var runtime: any RuntimeService
  var activity: RuntimeActivity
  var facts: MachineFacts
  var sandboxCheck: SandboxCheck
  var pressure: PressureMonitor
  var devices: DevicePluginManager
  var health: NodeHealth
  var events: EventRecorder
  /// The Node as it was last seen; nil before that.
  var knownNode: @Sendable () -> JSONValue? = { nil }
  var isShuttingDown: @Sendable () -> Bool = { false }
  var logger: Logger

  /// A status that does not change is written this often.
  static let statusSeconds: Int64 = 300

  private var lease: NodeLease { NodeLease(nodeName: configuration.nodeName, client: client) }

  /// - Parameter known: An earlier result whose runtime version, features and images still hold.
  private func node(reusing known: NodeObject? = nil) async -> NodeObject {
    var node = NodeObject(
      configuration: configuration, facts: facts, runtimeVersion: "", problem: nil, now: .now)
    do {
      if let known {
        (node.runtimeVersion, node.runtimeFeatures) = (known.runtimeVersion, known.runtimeFeatures)
        node.images = known.images
      } else {
        let version = try await runtime.version()
        node.runtimeVersion = "\(version.name)://\(version.version)"
      }
      // containerd stops watching a CNI directory that was deleted.
      let remedy = configuration.ownsPodNetwork ? "; if this persists, restart the service" : ""
      node.problem = try await runtime.readiness().map { $0 + remedy }
      if node.problem == nil { node.problem = await sandboxCheck.failure() }
      if known == nil {
        node.runtimeFeatures = try? await runtime.features()
        node.images = NodeImages.status(try await runtime.listImages())
      }
    } catch {
      let remedy =
        "\(error)".contains("unknown service")
        ? "; its CRI plugin is not loaded: search containerd's log for \"failed to load plugin\""
        : configuration.runtimeRemedy
      node.problem = "the container runtime is not responding: \(error)" + remedy
    }
    addHealth(to: &node)
    if isShuttingDown() { node.problem = "node is shutting down" }
    node.pressure = pressure.observe().conditions
    node.devices = devices.state.capacity
    // The calls above can take seconds.
    node.now = .now
    return node
  }

  /// Records the runtime's state, and adds the lasting failures of all components.
  private func addHealth(to node: inout NodeObject) {
    let failure = node.problem.map { ComponentFailure(cause: $0) }
    let lacksNetwork = node.problem?.contains("NetworkReady=false") == true
    health.set(lacksNetwork ? nil : failure, of: .containerRuntime)
    health.set(lacksNetwork ? failure : nil, of: .podNetwork, source: "runtime")
    let host = configuration.hostHealthFile.flatMap { [HealthValue](file: $0).combined }
    health.set(host, of: .hostService, timing: .immediate)
    node.health = HealthReport(failures: health.lastingFailures)
    // The network's own error is the cause of a missing CNI configuration.
    if failure == nil || lacksNetwork { node.problem = node.health.networkError ?? node.problem }
  }

  private func recordEvents(_ report: HealthReport, since old: HealthReport) {
    // `kubectl describe node` finds the Events whose UID is the node's name.
    let name = configuration.nodeName
    let node = ObjectReference(apiVersion: "v1", kind: "Node", namespace: "", name: name, uid: name)
    for event in report.events(since: old) {
      events.record(about: node, event.kind, reason: event.reason, message: event.message)
    }
  }

  /// Tries until the node is in the API and Ready is written.
  func register() async {
    await RetryPolicy.node.retry {
      try await registerOnce()
    } onFailure: { error in
      logger.info("cannot register the node yet: \(error)")
    }
  }

  private func registerOnce() async throws {
    var node = await node()
    let registered: JSONValue
    do {
      registered = try await client.create(.nodes, namespace: nil, object: node.object)
    } catch let status as APIStatus where status.code == 409 {
      // Known from a run before; labels may have changed since.
      registered = try await client.patch(
        .nodes, namespace: nil, name: configuration.nodeName,
        patch: ["metadata": ["labels": node.labels, "annotations": node.annotations]], type: .merge,
        subresource: nil)
      for (component, failure) in HealthReport(CoreV1.Node(registered)).failures {
        health.resume(failure, of: component)
      }
      node = await self.node()
    }
    try await writeStatus(node)
    let uid = registered.meta.uid
    try await lease.renew(nodeUID: uid)
    try await NodeDrivers(nodeName: configuration.nodeName, client: client).register(nodeUID: uid)
  }

  private func writeStatus(_ node: NodeObject) async throws {
    let stored = try await client.get(.nodes, namespace: nil, name: configuration.nodeName)
    devices.adopt(CoreV1.Node(stored))
    var node = node
    node.devices = devices.state.capacity
    _ = try await client.patch(
      .nodes, namespace: nil, name: configuration.nodeName, patch: node.statusPatch(for: stored),
      type: .strategicMerge, subresource: "status")
  }

  func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await self.keepLease() }
      group.addTask { await self.keepStatus() }
    }
  }

  private func keepLease() async {
    var renewed = ContinuousClock.now
    while !Task.isCancelled {
      // After a failure the renewal is overdue, and is retried every second.
      try? await Task.sleep(
        until: max(renewed + .seconds(NodeLease.renewSeconds), .now + .seconds(1)))
      if Task.isCancelled { return }
      do {
        let begun = ContinuousClock.now
        try await lease.renew()
        let silence = begun - renewed
        // Set first: a status write that an overloaded server rejects must not repeat the renewal.
        renewed = begun
        // Who was silent for long is held to be lost, and says anew how it is.
        if silence > .seconds(3 * NodeLease.renewSeconds) {
          try await writeStatus(await node())
        }
      } catch {
        logger.warning("cannot renew the node lease: \(error)")
      }
    }
  }

  /// Whether the node controller has overwritten the status. Its grace period is a setting, so the
  /// length of an outage does not tell.
  private var isMarkedUnreachable: Bool {
    guard let node = knownNode() else { return false }
    return CoreV1.Node(node).status.conditions.contains {
      $0.type == "Ready" && $0.status == "Unknown"
    }
  }

  private func clearsNetworkUnavailable(_ node: NodeObject) -> Bool {
    knownNode().map { node.clearsNetworkUnavailable(in: CoreV1.Node($0).status) } ?? false
  }

  private func reason(for node: NodeObject, after old: NodeObject?) -> String {
    if isMarkedUnreachable { return "the kubelet is reachable again" }
    guard let old else { return "the kubelet started" }
    if let event = node.health.events(since: old.health).first { return event.message }
    if old.problem != node.problem { return node.problem ?? "the container runtime recovered" }
    if clearsNetworkUnavailable(node) { return "the built-in pod network is ready" }
    if old.pressure != node.pressure { return "the node's resource pressure changed" }
    if old.devices != node.devices { return "the node's devices changed" }
    return old.images != node.images ? "the node's images changed" : "periodic status report"
  }

  private func keepStatus() async {
    var written: (node: NodeObject, time: ContinuousClock.Instant)?
    var listed: (node: NodeObject, time: ContinuousClock.Instant)?
    var retry = RetryPolicy.node
    while !Task.isCancelled {
      await Tick.next(.seconds(2))
      if Task.isCancelled { return }
      if let time = listed?.time, activity.isStale(time) { listed = nil }
      let start = ContinuousClock.now
      let node = await node(reusing: listed?.node)
      listed = node.problem == nil ? listed ?? (node, start) : nil
      if let written, written.node.problem == node.problem, written.node.images == node.images,
        written.node.pressure == node.pressure, !isMarkedUnreachable,
        written.node.devices == node.devices, written.node.health == node.health,
        written.node.runtimeFeatures == node.runtimeFeatures,
        knownNode().map({ !CoreV1.Node($0).status.addresses.isEmpty }) ?? true,
        knownNode().map({ node.devices.isReported(by: CoreV1.Node($0)) }) ?? true,
        !clearsNetworkUnavailable(node),
        ExtendedResources.changes(of: knownNode()?["status"], except: node.devices).isEmpty,
        ContinuousClock.now - written.time < .seconds(Self.statusSeconds)
      {
        continue
      }
      do {
        try await WriteContext.with(WriteCause(reason: reason(for: node, after: written?.node))) {
          try await writeStatus(node)
        }
        let before = written?.node.health ?? HealthReport(failures: health.resumedFailures)
        recordEvents(node.health, since: before)
        written = (node, .now)
        retry.reset()
      } catch let status as APIStatus where status.code == 404 {
        await register()
      } catch {
        logger.warning("cannot update the node status: \(error)")
        let failure = RetryPolicy.Failure(error)
        if failure != .unreachable { try? await retry.wait(after: failure) }
      }
    }
  }
}
