import KubernetesCore
import MetricFamilies
import PodNetwork

/// `/metrics/resource` and `/metrics/cadvisor`. Names and labels are upstream's: dashboards ask for them.
extension UsageReport {
  typealias Sample = MetricFamily.Sample
  typealias Labels = [(name: String, value: String)]

  private static func seconds(_ usage: UsageSnapshot.Usage) -> Double {
    Double(usage.cpuNanoseconds) / 1e9
  }

  private static func seconds(_ time: Timestamp) -> Double { Double(time.milliseconds) / 1_000 }

  private static func startTimes(_ containers: [(Labels, UsageSnapshot.Container)]) -> MetricFamily
  {
    MetricFamily(
      "container_start_time_seconds", .gauge, "Container start time, in Unix seconds.",
      containers.compactMap { labels, container in
        container.startTime.map { Sample(labels, seconds($0)) }
      })
  }

  private var scrapeError: [Sample] { [Sample([], snapshot.hasScrapeError ? 1 : 0)] }

  /// One pod per name: a replacement can start while its predecessor is still stopping.
  private var newestPods: [UsageSnapshot.Pod] {
    snapshot.pods.reduce(into: []) { pods, pod in
      guard let last = pods.last, (last.namespace, last.name) == (pod.namespace, pod.name) else {
        return pods.append(pod)
      }
      // A pod without a start time has only just arrived.
      if (pod.startTime ?? snapshot.time) > (last.startTime ?? snapshot.time) { pods[pods.count - 1] = pod }
    }
  }

  var resourceMetrics: String {
    var families: [MetricFamily] = []
    let current = newestPods
    let containers = current.flatMap { pod in
      pod.containers.map { container -> (Labels, UsageSnapshot.Container) in
        ([("container", container.name), ("namespace", pod.namespace), ("pod", pod.name)], container)
      }
    }
    func perContainer(_ value: (UsageSnapshot.Usage) -> Double) -> [Sample] {
      containers.compactMap { labels, container in
        container.usage.map { Sample(labels, value($0), $0.time) }
      }
    }
    func perPod(_ value: (UsageSnapshot.Usage) -> Double) -> [Sample] {
      current.compactMap { pod in
        pod.usage.map { Sample([("namespace", pod.namespace), ("pod", pod.name)], value($0), $0.time) }
      }
    }
    let node = snapshot.node
    let memory = { (usage: UsageSnapshot.Usage) in Double(usage.workingSetBytes) }
    families.add(
      "container_cpu_usage_seconds_total", .counter, "Cumulative CPU time of a container, in seconds.",
      perContainer(Self.seconds))
    families.add(
      "container_memory_working_set_bytes", .gauge, "Memory working set of a container, in bytes.",
      perContainer(memory))
    families.append(Self.startTimes(containers))
    families.add(
      "node_cpu_usage_seconds_total", .counter, "Cumulative CPU time of the node, in seconds.",
      [Sample([], Self.seconds(node), node.time)])
    families.add(
      "node_memory_working_set_bytes", .gauge, "Memory working set of the node, in bytes.",
      [Sample([], memory(node), node.time)])
    families.add(
      "node_swap_usage_bytes", .gauge, "Swap usage of the node, in bytes.",
      [Sample([], Double(snapshot.machine.swapUsedBytes), node.time)])
    families.add(
      "pod_cpu_usage_seconds_total", .counter, "Cumulative CPU time of a pod, in seconds.",
      perPod(Self.seconds))
    families.add(
      "pod_memory_working_set_bytes", .gauge, "Memory working set of a pod, in bytes.", perPod(memory))
    families.add(
      "resource_scrape_error", .gauge, "1 if collecting resource metrics failed.", scrapeError)
    return MetricFamily.text(families)
  }

  func containerMetrics(_ facts: MachineFacts) -> String {
    var families: [MetricFamily] = []
    func labels(_ pod: UsageSnapshot.Pod?, _ container: UsageSnapshot.Container? = nil) -> Labels {
      [
        ("container", container?.name ?? ""), ("id", container?.cgroup ?? pod?.cgroup ?? "/"),
        ("image", container?.image ?? ""), ("name", container?.id ?? ""),
        ("namespace", pod?.namespace ?? ""), ("pod", pod?.name ?? ""),
      ]
    }
    // The node, each pod, and each container, as the kernel's groups of processes are in each other.
    var groups: [(labels: Labels, usage: UsageSnapshot.Usage)] = [(labels(nil), snapshot.node)]
    var network = snapshot.machine.network.map { (labels(nil), $0) }
    var containers: [(Labels, UsageSnapshot.Container)] = []
    for pod in snapshot.pods {
      if let usage = pod.usage { groups.append((labels(pod), usage)) }
      for container in pod.containers {
        let labels = labels(pod, container)
        containers.append((labels, container))
        if let usage = container.usage { groups.append((labels, usage)) }
      }
      network += pod.network.map { (labels(pod), $0) }
    }
    addUsage(groups, to: &families)
    families += cgroupFamilies(groups)
    addNetwork(network, to: &families)
    addContainers(containers, to: &families)
    Self.addMachine(facts, to: &families)
    return MetricFamily.text(families)
  }

  private func addUsage(
    _ groups: [(labels: Labels, usage: UsageSnapshot.Usage)], to families: inout [MetricFamily]
  ) {
    func add(
      _ name: String, _ kind: MetricFamily.Kind, _ help: String,
      _ value: (UsageSnapshot.Usage) -> UInt64?
    ) {
      families.add(
        name, kind, help,
        groups.compactMap { group in
          value(group.usage).map { Sample(group.labels, Double($0), group.usage.time) }
        })
    }
    families.add(
      "container_cpu_usage_seconds_total", .counter, "Cumulative CPU time, in seconds.",
      groups.map { Sample([("cpu", "total")] + $0.labels, Self.seconds($0.usage), $0.usage.time) })
    add("container_memory_usage_bytes", .gauge, "Memory usage in bytes, including reclaimable memory.") {
      $0.memory.usageBytes
    }
    add("container_memory_working_set_bytes", .gauge, "Memory working set, in bytes.") {
      $0.workingSetBytes
    }
    add("container_memory_rss", .gauge, "Anonymous memory (RSS), in bytes.") { $0.memory.rssBytes }
    let kinds: [(String, KeyPath<UsageSnapshot.Memory, UInt64?>)] = [
      ("pgfault", \.pageFaults), ("pgmajfault", \.majorPageFaults),
    ]
    families.add(
      "container_memory_failures_total", .counter, "Cumulative page faults.",
      groups.flatMap { group in
        kinds.compactMap { type, path in
          group.usage.memory[keyPath: path].map { count in
            Sample(
              [("failure_type", type), ("scope", "container")] + group.labels, Double(count),
              group.usage.time)
          }
        }
      })
  }

  private func addNetwork(
    _ all: [(labels: Labels, usage: NetworkUsage)], to families: inout [MetricFamily]
  ) {
    for (verb, path) in [
      ("receive", \NetworkUsage.received), ("transmit", \NetworkUsage.sent),
    ] {
      for (what, count) in [
        ("bytes", \NetworkUsage.Direction.bytes), ("packets", \.packets), ("errors", \.errors),
        ("packets_dropped", \.dropped),
      ] {
        families.add(
          "container_network_\(verb)_\(what)_total", .counter, "Cumulative traffic counter of a network interface.",
          all.map { entry in
            Sample(
              [("interface", entry.usage.name)] + entry.labels,
              Double(entry.usage[keyPath: path.appending(path: count)]), snapshot.time)
          })
      }
    }
  }

  private func addContainers(
    _ containers: [(Labels, UsageSnapshot.Container)], to families: inout [MetricFamily]
  ) {
    families.add(
      "container_fs_usage_bytes", .gauge, "Bytes written by a container outside its volumes.",
      containers.compactMap { labels, container in
        container.written.map { Sample([("device", "")] + labels, Double($0.bytes), snapshot.time) }
      })
    families.append(Self.startTimes(containers))
    families.add(
      "container_last_seen", .gauge, "Time a container was last seen, in Unix seconds.",
      containers.map { Sample($0.0, Self.seconds(snapshot.time), snapshot.time) })
    families.add(
      "container_scrape_error", .gauge, "1 if collecting resource metrics failed.", scrapeError)
  }

  private static func addMachine(_ facts: MachineFacts, to families: inout [MetricFamily]) {
    let machine = [
      (name: "boot_id", value: facts.bootID), ("machine_id", facts.machineID),
      ("system_uuid", facts.machineID),
    ]
    families.add(
      "machine_cpu_cores", .gauge, "Number of CPU cores on the machine.",
      [Sample(machine, Double(facts.cpuCount))])
    families.add(
      "machine_memory_bytes", .gauge, "Memory of the machine, in bytes.",
      [Sample(machine, Double(facts.memoryBytes))])
  }
}
