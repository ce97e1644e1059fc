import ChildProcesses
import ClusterConfiguration
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork
import ServiceProxy

extension KubeletConfiguration {
  /// Registers the node and waits until the `nodeipam` controller has allocated its pod range,
  /// unless the range is fixed. Does nothing without `network`.
  ///
  /// - Returns: The configuration with that range.
  /// - Throws: `CancellationError`, or an error for an unusable kubeconfig or host network.
  public func requestingPodRange() async throws -> KubeletConfiguration {
    guard let settings = network else { return self }
    let client = try HTTPSClient(
      configuration: try KubeConfiguration.load(path: kubeconfig),
      options: HTTPSClient.Options(userAgent: "kubelet/\(nodeName)"))
    defer { client.shutDown() }
    try await OverlayHost(settingsPath: settings.kernelSettingsFile).prepare(
      addresses: settings.addresses, clusterRanges: settings.clusterRanges,
      serviceRanges: settings.serviceRanges, isEncrypted: self.settings.network.encryption != .none)
    var result = self
    let cache = "\(rootDirectory)/pod-range"
    let lastRange =
      settings.fixedPodRanges ?? (try? AtomicFile.read(cache)).flatMap { IPRanges(parsing: $0) }
    // The host still forwards a load balancer, whose health check must not wait for a quorum.
    let isServing = await RecordedHealthChecks.exist(
      table: OverlayPlan.serviceTable, families: settings.clusterRanges.families)
    var retry = RetryPolicy(
      unreachableMilliseconds: 50...1_000,
      overloadLimitMilliseconds: RetryPolicy.node.overloadLimitMilliseconds)
    var nextReport = ContinuousClock.now + .seconds(5)
    while true {
      var cause = "it has no spec.podCIDR; check `kubectl describe node \(nodeName)`"
      var failure = RetryPolicy.Failure.unreachable
      do {
        let node = try await registeredNode(
          client, within: isServing && lastRange != nil ? .seconds(2) : nil)
        let allocated = settings.fixedPodRanges ?? node.allocatedPodRanges
        if let allocated, allocated.families != settings.clusterRanges.families {
          cause =
            "its ranges \(allocated) are not of the IP families of \(settings.clusterRanges); "
            + "run `kubectl delete node \(nodeName)` to get new ones"
        } else if let range = allocated {
          result.podRange = range.description
          CNIConfiguration.remove(from: settings.cniDirectory, unlessFor: range)
          if range != lastRange {
            try? AtomicFile.write(result.podRange, to: cache, mode: 0o644)
          }
          return result
        }
      } catch {
        (cause, failure) = ("\(error)", RetryPolicy.Failure(error))
        // Static pods must start without the API. If the range has changed, the kubelet restarts.
        if staticPodPath != nil || isServing, (error as? APIStatus)?.code == 503,
          let range = lastRange
        {
          result.podRange = range.description
          return result
        }
      }
      if ContinuousClock.now > nextReport {
        Logger(label: "taffrail.kubelet").warning("waiting for the node's pod range: \(cause)")
        nextReport = .now + .seconds(30)
      }
      try await retry.wait(after: failure)
    }
  }

  /// - Throws: The status 503 after `limit`.
  private func registeredNode(_ client: HTTPSClient, within limit: Duration?) async throws
    -> CoreV1.Node
  {
    guard let limit else { return try await registeredNode(client) }
    return try await withThrowingTaskGroup(of: CoreV1.Node?.self) { group in
      group.addTask { try await registeredNode(client) }
      group.addTask {
        try await Task.sleep(for: limit)
        return nil
      }
      defer { group.cancelAll() }
      guard let node = try await group.next() ?? nil else {
        throw APIStatus(
          code: 503, reason: "ServiceUnavailable", message: "the API has not responded in \(limit)")
      }
      return node
    }
  }

  private func registeredNode(_ client: HTTPSClient) async throws -> CoreV1.Node {
    do {
      return CoreV1.Node(try await client.get(.nodes, namespace: nil, name: nodeName))
    } catch let status as APIStatus where status.code == 404 {
      let node = NodeObject(
        configuration: self, facts: .read(storagePath: "/"), runtimeVersion: "", now: .now)
      return CoreV1.Node(try await client.create(.nodes, namespace: nil, object: node.object))
    }
  }
}

extension CoreV1.Node {
  /// `spec.podCIDRs`, or else `spec.podCIDR`; nil if there is no valid range.
  var allocatedPodRanges: IPRanges? {
    IPRanges(parsing: spec.podCIDRs.isEmpty ? spec.podCIDR : spec.podCIDRs.joined(separator: ","))
  }
}
