import JSONDocument
import KubernetesCore

/// Do workloads still get the paths, ports and resources of their hosts after a move?
struct HostChecks {
  private static let resources: [String] = ["cpu", "memory", "ephemeral-storage", "pods"]

  let move: PlannedMove
  let state: StateReader

  var findings: [Finding] {
    state.podSources(in: "").flatMap { paths(of: $0) + ports(of: $0) } + capacity
  }

  private func paths(of workload: PodSource) -> [Finding] {
    func components(_ path: String) -> [Substring] {
      let all = path.split(separator: "/")
      return all.starts(with: ["var", "run"]) ? Array(all.dropFirst()) : all
    }
    return workload.spec.volumes.filter(\.hostPath.isPresent).compactMap { volume in
      let path = components(volume.hostPath.path)
      guard move.retiredPaths.contains(where: { path.starts(with: components($0)) }) else {
        return nil
      }
      let isLive = path.first == "run" || volume.hostPath.type == "Socket"
      return Finding(
        isLive ? .harm : .unknown, .volumeUnavailable, workload.subject, aspect: volume.name,
        "mounts \(volume.hostPath.path), which belongs to the old "
          + (isLive ? "container runtime" : "cluster and is no longer maintained"))
    }
  }

  private func ports(of workload: PodSource) -> [Finding] {
    let forwarded = workload.containers.flatMap(\.ports).filter { $0.hostPort ?? 0 > 0 }
    guard workload.spec.hostNetwork == true || !forwarded.isEmpty else { return [] }
    let taken = Set(state.pods(of: workload).flatMap { move.hostPorts[$0.spec.nodeName] ?? [] })
    guard workload.spec.hostNetwork == true else {
      // Queries to the node's own DNS server are translated before a hostPort applies.
      return forwarded.filter { $0.hostPort != 53 }.map { "\($0.protocol)/\($0.hostPort ?? 0)" }
        .filter(taken.contains).map {
          Finding(
            .harm, .portRemoved, workload.subject, aspect: $0,
            "its hostPort would take \($0) from Taffrail; choose another")
        }
    }
    let lost = workload.containers.flatMap(\.ports)
      .map { "\($0.protocol)/\($0.containerPort ?? 0)" }.filter(taken.contains)
    guard !lost.isEmpty else { return [] }
    return [
      Finding(
        .unknown, .portRemoved, workload.subject,
        "listens on \(listed(lost)) in the host's network, where Taffrail listens on the node's "
          + "address; unless it binds another address, publish it through a Service")
    ]
  }

  private var capacity: [Finding] {
    let pods = state.list(Subject(.pods)).filter { CoreV1.Pod($0.value).isActive }
    let byNode = Dictionary(grouping: pods) { CoreV1.Pod($0.value).spec.nodeName }
    var found: [Subject: Finding] = [:]
    for (subject, node) in state.list(Subject(.nodes)) {
      let requests = (byNode[subject.name] ?? []).map { pod in
        var amounts = PodResources.total(of: pod.value, .requests)
        amounts["pods"] = Quantity(1)
        return (pod: pod.subject, created: pod.value.meta.creationText, amounts: amounts)
      }.sorted { $0.created < $1.created }
      // A starting kubelet admits the oldest pods first.
      func rejected(by allocatable: [String: Quantity]) -> [Subject: String] {
        var (free, rejected) = (allocatable, [Subject: String]())
        for (pod, _, amounts) in requests {
          rejected[pod] = Self.resources.first { name in
            free[name].map { amounts[name] ?? .zero > $0 } ?? false
          }
          guard rejected[pod] == nil else { continue }
          for name in Self.resources {
            free[name] = free[name].map { $0 - (amounts[name] ?? .zero) }
          }
        }
        return rejected
      }
      let old = CoreV1.Node(state.earlier?.object(subject) ?? node)
      let before = rejected(by: old.status.allocatable.dictionary)
      let planned = rejected(by: CoreV1.Node(node).status.allocatable.dictionary)
      let unplanned = rejected(by: move.defaultAllocatable[subject.name] ?? [:])
      for (pod, _, _) in requests where before[pod] == nil {
        guard let resource = planned[pod] ?? unplanned[pod] else { continue }
        let workload = state.workload(of: pod)
        guard found[workload]?.severity != .harm else { continue }
        found[workload] = Finding(
          planned[pod] == nil ? .warning : .harm, .podUnschedulable, workload,
          planned[pod] == nil
            ? "fits node \(subject.name) only with that host's options file; Taffrail's defaults leave insufficient \(resource)"
            : "no longer fits node \(subject.name), whose kubelet.yaml leaves insufficient \(resource)"
        )
      }
    }
    return Array(found.values)
  }
}
