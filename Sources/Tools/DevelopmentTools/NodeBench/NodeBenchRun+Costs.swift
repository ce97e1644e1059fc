import ClusterTools
import JSONDocument
import KubernetesClient
import KubernetesCore

extension NodeBenchRun {
  /// The load of a cluster in which only heartbeats are written.
  struct Idle {
    var nodes: Int
    var pods: Int
    /// The servers' CPU seconds per second.
    var cores: Double
    var otherCores: Double
    var megabytes: Double
  }

  struct Costs {
    var idle: Idle
    /// The servers' CPU seconds per update, net of the idle load.
    var nodeUpdate: Double
    var podUpdate: Double
  }

  private static let updatesPerSecond: Int = 200
  private static let updateLanes: Int = 20

  /// Waits for earlier work to end, for at most six windows: until a window takes no less CPU than
  /// four fifths of the one before.
  func measureIdle(deployments: Int) async throws -> Idle {
    var cores = try await window {}
    for _ in 0..<5 {
      let previous = exchange(&cores, with: try await window {})
      if cores.servers > 0.8 * previous.servers { break }
    }
    let idle = Idle(
      nodes: fleet.count, pods: deployments * size.replicas, cores: cores.servers,
      otherCores: cores.others, megabytes: ProcessFigures.of(servers).residentMegabytes)
    progress(
      "idle with \(idle.nodes) nodes and \(idle.pods) pods: servers \(figure(idle.cores)) cores and "
        + "\(figure(idle.megabytes)) MB, others \(figure(idle.otherCores)) cores")
    return idle
  }

  func measureCosts(deployments: Int) async throws -> Costs {
    let page = try await client.read(path: "/api/v1/pods?limit=500")
    let pods = (page["items"]?.arrayValue ?? []).map(\.key)
    let nodes = fleet.nodeNames
    let idle = try await measureIdle(deployments: deployments)
    let nodeUpdate = try await cost(idle: idle) { [client] number in
      let condition: JSONValue = [
        "type": "PIDPressure", "message": .string("update \(number) of \(idle.nodes) nodes"),
      ]
      _ = try await client.patch(
        .nodes, namespace: nil, name: nodes[number % nodes.count],
        patch: ["status": ["conditions": [condition]]], type: .strategicMerge, subresource: "status"
      )
    }
    let podUpdate = try await cost(idle: idle) { [client] number in
      let pod = pods[number % pods.count]
      _ = try await client.patch(
        .pods, namespace: pod.namespace, name: pod.name,
        patch: ["status": ["message": .string("update \(number) of \(idle.pods) pods")]],
        type: .strategicMerge, subresource: "status")
    }
    progress(
      "status update: Node \(figure(nodeUpdate * 1e6)) µs, pod \(figure(podUpdate * 1e6)) µs")
    return Costs(idle: idle, nodeUpdate: nodeUpdate, podUpdate: podUpdate)
  }

  /// - Parameter withNodes: The load with all nodes and the pods of `small`.
  func addCosts(small: Costs, withNodes: Idle, full: Costs) {
    let idle = full.idle
    report.add("idle", "nodes", Double(idle.nodes), "nodes")
    report.add("idle", "pods", Double(idle.pods), "pods")
    report.add("idle", "Services", Double(size.deployments), "Services")
    report.add("idle", "CPU of the servers", idle.cores, "cores")
    report.add(
      "idle", "servers' share of the CPU", 100 * idle.cores / (idle.cores + idle.otherCores), "%")
    report.add("idle", "memory of the servers", idle.megabytes, "MB")
    for (part, from, to, count) in [
      ("per node", small.idle, withNodes, withNodes.nodes - small.idle.nodes),
      ("per pod", withNodes, idle, idle.pods - withNodes.pods),
    ] where count > 0 {
      report.add(part, "CPU of the servers", (to.cores - from.cores) * 1e6 / Double(count), "µs/s")
      report.add(
        part, "memory of the servers", (to.megabytes - from.megabytes) * 1e3 / Double(count), "kB")
    }
    // A connection that is being replaced overlaps its successor, so there is a small excess.
    let connections = (100 * Double(fleet.connections) / Double(idle.nodes)).rounded() / 100
    report.add("per node", "connections", connections, "connections")
    // Two of the kubelet, one for the host's watch, and one that lasts until its syncs end.
    targets.append(BenchTarget(name: "connections per node", value: connections, bound: .atMost(4)))
    for (part, few, many) in [
      ("Node status update", small.nodeUpdate, full.nodeUpdate),
      ("pod status update", small.podUpdate, full.podUpdate),
    ] {
      report.add(part, "CPU of the servers, a tenth of the nodes", few * 1e6, "µs")
      report.add(part, "CPU of the servers, all nodes", many * 1e6, "µs")
      targets.append(
        BenchTarget(
          name: "\(part): \(idle.nodes) nodes / \(small.idle.nodes) nodes", value: many / few,
          bound: .atMost(1.5)))
    }
  }

  /// Sends updates at a fixed rate for one window, and returns the servers' CPU seconds for each.
  private func cost(idle: Idle, update: @escaping @Sendable (Int) async throws -> Void) async throws
    -> Double
  {
    let (start, count) = (ContinuousClock.now, Self.updatesPerSecond * size.windowSeconds)
    // Many concurrent patches of one object would conflict.
    let lanes = min(Self.updateLanes, idle.nodes, idle.pods)
    let cores = try await window {
      _ = try await measure(workers: lanes, count: count) { number in
        try await Task.sleep(until: start + .seconds(number) / Self.updatesPerSecond)
        try await NodeBenchWorkload.retrying { try await update(number) }
      }
    }
    return (cores.servers - idle.cores) * ((.now - start) / .seconds(1)) / Double(count)
  }

  /// Returns the cores in use during `body`, extended to whole windows: heartbeats come in bursts.
  private func window(_ body: () async throws -> Void) async throws -> (
    servers: Double, others: Double
  ) {
    let (start, before) = (ContinuousClock.now, sampleCPU())
    try await body()
    let length = Duration.seconds(size.windowSeconds)
    // Updates that end within 2% of a window's end do not take another window.
    let windows = max(1, Int(((.now - start) / length - 0.02).rounded(.up)))
    try await Task.sleep(until: start + length * windows)
    let (seconds, after) = ((.now - start) / .seconds(1), sampleCPU())
    return ((after.servers - before.servers) / seconds, (after.others - before.others) / seconds)
  }
}
