import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging

/// Sends the requests of `NodeReporter` for a node that has no runtime to report on.
struct HollowReporter: Sendable {
  private let configuration: KubeletConfiguration
  private let client: any KubernetesClient
  private let unreachable: Signal = Signal()
  private let logger: Logger

  /// - Parameter node: The informer of this node, which must not run yet.
  init(
    name: String, addresses: [String], client: any KubernetesClient, node: Informer, logger: Logger
  ) {
    var configuration = KubeletConfiguration(
      nodeName: name, address: addresses.first ?? "", kubeconfig: "",
      rootDirectory: "/hollow/\(name)", runtimeEndpoint: "", podRange: "", clusterPodRange: "",
      servingCertificate: "", servingKey: "", clientAuthority: "", port: 0,
      labels: [LocalPath.hollowLabel: "true"], resolverPath: "")
    configuration.secondaryAddress = addresses.dropFirst().first
    (self.configuration, self.client, self.logger) = (configuration, client, logger)
    node.addHandler { [unreachable] delta in
      if delta.new.map({ CoreV1.Node($0).readyCondition?.status == "Unknown" }) ?? true {
        unreachable.set()
      }
    }
  }

  private var name: String { configuration.nodeName }
  private var lease: NodeLease { NodeLease(nodeName: name, client: client) }

  private var node: NodeObject {
    let facts = MachineFacts(
      cpuCount: 32, memoryBytes: 256 << 30, storageBytes: 1 << 40, kernelVersion: "0",
      operatingSystem: "hollow", machineID: name, bootID: name)
    return NodeObject(
      configuration: configuration, facts: facts, runtimeVersion: "hollow://0", now: .now)
  }

  /// Retries until the node is registered and Ready, or the task is cancelled.
  func register() async {
    await RetryPolicy.node.retry {
      try await registerOnce()
    } onFailure: { error in
      let isDenied = [401, 403, 422].contains((error as? APIStatus)?.code ?? 0)
      logger.log(level: isDenied ? .warning : .debug, "cannot register \(name): \(error)")
    }
  }

  /// Runs until cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      group.addTask { await keepLease() }
      group.addTask { await keepStatus() }
    }
  }

  private func registerOnce() async throws {
    let node = node
    let registered: JSONValue
    do {
      registered = try await client.create(.nodes, namespace: nil, object: node.object)
    } catch let status as APIStatus where status.code == 409 {
      registered = try await client.patch(
        .nodes, namespace: nil, name: name,
        patch: ["metadata": ["labels": node.labels, "annotations": node.annotations]], type: .merge,
        subresource: nil)
    }
    try await writeStatus()
    try await lease.renew(nodeUID: registered.meta.uid)
    try await NodeDrivers(nodeName: name, client: client).register(nodeUID: registered.meta.uid)
  }

  private func writeStatus() async throws {
    let stored = try await client.get(.nodes, namespace: nil, name: name)
    _ = try await client.patch(
      .nodes, namespace: nil, name: name, patch: node.statusPatch(for: stored),
      type: .strategicMerge, subresource: "status")
  }

  private func keepLease() async {
    var due = ContinuousClock.now + .seconds(NodeLease.renewSeconds)
    while (try? await Task.sleep(until: max(due, .now + .seconds(1)))) != nil {
      let begun = ContinuousClock.now
      do {
        try await lease.renew()
        due = begun + .seconds(NodeLease.renewSeconds)
      } catch {
        logger.debug("cannot renew the Lease of \(name): \(error)")
      }
    }
  }

  private func keepStatus() async {
    var retry = RetryPolicy.node
    while (try? await Task.sleep(for: .seconds(2))) != nil {
      do {
        try await writeStatus()
        retry.reset()
        await unreachable.wait(atMostMilliseconds: (NodeReporter.statusSeconds - 2) * 1_000)
      } catch let status as APIStatus where status.code == 404 {
        await register()
      } catch {
        logger.debug("cannot update the status of \(name): \(error)")
        let failure = RetryPolicy.Failure(error)
        if failure != .unreachable { try? await retry.wait(after: failure) }
      }
    }
  }
}
