import JSONDocument

/// What the node agent tells of the resources in use, as upstream's kubelet does. Pure.
struct UsageReport {
  var nodeName: String
  var snapshot: UsageSnapshot
  /// An earlier one; nil: there is none yet, and so no rates.
  var base: UsageSnapshot?
}

/// `/stats/summary`.
extension UsageReport {
  /// - Parameter isShort: whether processor time and memory are all that is asked for.
  func summary(isShort: Bool = false) -> JSONValue {
    let earlier = Dictionary((base?.pods ?? []).map { ($0.uid, $0) }) { first, _ in first }
    return [
      "node": node(isShort: isShort),
      "pods": .array(snapshot.pods.map { pod($0, since: earlier[$0.uid], isShort: isShort) }),
    ]
  }

  private func node(isShort: Bool) -> JSONValue {
    let machine = snapshot.machine
    let time = JSONValue.string(snapshot.time.rfc3339())
    var node: JSONValue = ["nodeName": .string(nodeName)]
    node["startTime"] = machine.startTime.map { .string($0.rfc3339()) }
    add(snapshot.node, since: base?.node, to: &node)
    if isShort { return node }
    node["network"] = NetworkUsage.json(machine.network, snapshot.time)
    node["fs"] = machine.filesystem?.json(snapshot.time)
    if var images = machine.imageFilesystem {
      images.usedBytes = machine.imageBytes
      node["runtime"] = [
        "imageFs": images.json(snapshot.time), "containerFs": images.json(snapshot.time),
      ]
    }
    node["rlimit"] = [
      "time": time, "maxpid": .int(machine.maximumProcesses), "curproc": .int(machine.processes),
    ]
    node["swap"] = [
      "time": time, "swapAvailableBytes": .int(Int64(clamping: machine.swapFreeBytes)),
      "swapUsageBytes": .int(Int64(clamping: machine.swapUsedBytes)),
    ]
    return node
  }

  private func pod(_ facts: UsageSnapshot.Pod, since earlier: UsageSnapshot.Pod?, isShort: Bool) -> JSONValue {
    let containers = facts.containers
    let time = snapshot.time
    var pod: JSONValue = [
      "podRef": [
        "name": .string(facts.name), "namespace": .string(facts.namespace),
        "uid": .string(facts.apiUID),
      ]
    ]
    pod["startTime"] = facts.startTime.map { .string($0.rfc3339()) }
    pod["containers"] = .array(
      containers.map { container in
        var stats: JSONValue = ["name": .string(container.name)]
        stats["startTime"] = container.startTime.map { .string($0.rfc3339()) }
        let baseline = container.usage?.baseline(
          earlier: earlier?.containers.first { $0.id == container.id }?.usage,
          startTime: container.startTime)
        add(container.usage, since: baseline, to: &stats)
        if isShort { return stats }
        if let whole = snapshot.machine.imageFilesystem, let written = container.written {
          stats["rootfs"] = whole.taken(by: written).json(time)
        }
        if let whole = snapshot.machine.filesystem, let logs = facts.disk.logs[container.name] {
          stats["logs"] = whole.taken(by: logs).json(time)
        }
        return stats
      })
    let baseline = facts.usage?.baseline(earlier: earlier?.usage, startTime: facts.startTime)
    add(facts.usage, since: baseline, to: &pod)
    if isShort { return pod }
    pod["network"] = NetworkUsage.json(facts.network, time)
    if !facts.disk.volumes.isEmpty {
      pod["volume"] = .array(
        facts.disk.volumes.map { volume in
          var stats = volume.usage.json(time)
          stats["name"] = .string(volume.name)
          stats["pvcRef"] = volume.claim.map {
            ["name": .string($0), "namespace": .string(facts.namespace)]
          }
          return stats
        })
    }
    pod["ephemeral-storage"] = snapshot.machine.filesystem?
      .taken(by: temporary(containers, facts.disk)).json(time)
    return pod
  }

  /// What goes with the pod: what its containers have written, their logs and the pod's own volumes.
  private func temporary(
    _ containers: [UsageSnapshot.Container], _ disk: DiskSurvey.Pod
  ) -> FolderUsage {
    let volumes = disk.volumes.filter { $0.claim == nil && !$0.isFileSystem }
      .map { FolderUsage(bytes: $0.usage.usedBytes, inodes: $0.usage.inodesUsed) }
    return (containers.compactMap(\.written) + disk.logs.values + volumes).reduce(.init(), +)
  }

  private func add(
    _ usage: UsageSnapshot.Usage?, since earlier: UsageSnapshot.Usage?, to stats: inout JSONValue
  ) {
    guard let usage else { return }
    let time = JSONValue.string(usage.time.rfc3339())
    var cpu: JSONValue = [
      "time": time, "usageCoreNanoSeconds": .int(Int64(clamping: usage.cpuNanoseconds)),
    ]
    if let earlier, let cores = usage.nanoCores(since: earlier) {
      cpu["usageNanoCores"] = .int(Int64(clamping: cores))
      // Not upstream's: the API server tells it on.
      cpu["windowSeconds"] = .int(max(1, usage.time.milliseconds(since: earlier.time) / 1_000))
    }
    stats["cpu"] = cpu
    var memory: JSONValue = ["time": time]
    for (name, value) in [
      ("availableBytes", usage.memory.availableBytes), ("usageBytes", usage.memory.usageBytes),
      ("workingSetBytes", usage.workingSetBytes), ("rssBytes", usage.memory.rssBytes),
      ("pageFaults", usage.memory.pageFaults), ("majorPageFaults", usage.memory.majorPageFaults),
    ] {
      memory[name] = value.map { .int(Int64(clamping: $0)) }
    }
    stats["memory"] = memory
  }
}
