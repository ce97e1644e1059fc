import ContainerRuntime
import KubernetesCore
import MetricFamilies
import PodNetwork

/// `/metrics/resource` and `/metrics/cadvisor`. Names and labels are upstream's: dashboards ask for them.
extension UsageReport {
  private typealias Sample = MetricFamily.Sample
  private typealias Labels = [(name: String, value: String)]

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

  var resourceMetrics: String {
    var families: [MetricFamily] = []
    let containers = snapshot.sorted.map { container -> (Labels, UsageSnapshot.Container) in
      let labels = [
        ("container", container.name), ("namespace", container.podNamespace),
        ("pod", container.podName),
      ]
      return (labels, container)
    }
    func perContainer(_ value: (UsageSnapshot.Usage) -> Double) -> [Sample] {
      containers.map { Sample($0.0, value($0.1.usage), $0.1.usage.time) }
    }
    let pods = pods.compactMap { containers -> (Labels, UsageSnapshot.Usage)? in
      guard let first = containers.first,
        let usage = UsageSnapshot.Usage.sum(containers.map(\.usage))
      else { return nil }
      return ([("namespace", first.podNamespace), ("pod", first.podName)], usage)
    }
    func perPod(_ value: (UsageSnapshot.Usage) -> Double) -> [Sample] {
      pods.map { Sample($0.0, value($0.1), $0.1.time) }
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
      "pod_cpu_usage_seconds_total", .counter, "Cumulative CPU time of a pod's containers, in seconds.",
      perPod(Self.seconds))
    families.add(
      "pod_memory_working_set_bytes", .gauge, "Memory working set of a pod, in bytes.", perPod(memory))
    families.add(
      "resource_scrape_error", .gauge, "1 if collecting resource metrics failed.", [Sample([], 0)])
    return MetricFamily.text(families)
  }

  /// - Parameter cgroup: of a pod, by its UID.
  func containerMetrics(
    _ facts: MachineFacts, driver: CgroupDriver = .cgroupfs, cgroup: (String) -> String
  ) -> String {
    var families: [MetricFamily] = []
    func labels(_ id: String, _ container: UsageSnapshot.Container?, pod: Bool = false) -> Labels {
      [
        ("container", pod ? "" : container?.name ?? ""), ("id", id),
        ("image", pod ? "" : container?.image ?? ""), ("name", pod ? "" : container?.id ?? ""),
        ("namespace", container?.podNamespace ?? ""), ("pod", container?.podName ?? ""),
      ]
    }
    // The node, each pod, and each container, as the kernel's groups of processes are in each other.
    var groups: [(labels: Labels, usage: UsageSnapshot.Usage)] = [(labels("/", nil), snapshot.node)]
    var network = snapshot.machine.network.map { (labels("/", nil), $0) }
    for containers in pods {
      guard let first = containers.first else { continue }
      let path = cgroup(first.podUID)
      if let usage = UsageSnapshot.Usage.sum(containers.map(\.usage)) {
        groups.append((labels(path, first, pod: true), usage))
      }
      groups += containers.map { (labels("\(path)/\($0.id)", $0), $0.usage) }
      network += (snapshot.pods[first.podUID]?.network ?? []).map {
        (labels(path, first, pod: true), $0)
      }
    }
    addUsage(groups, to: &families)
    addNetwork(network, to: &families)
    let containers = snapshot.sorted.map { container in
      let name = driver.directoryName(ofContainer: container.id)
      return (labels("\(cgroup(container.podUID))/\(name)", container), container)
    }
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
      "container_scrape_error", .gauge, "1 if collecting resource metrics failed.", [Sample([], 0)])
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
