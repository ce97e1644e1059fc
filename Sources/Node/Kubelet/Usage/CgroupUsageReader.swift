import ChildProcesses
import ContainerRuntime
import Foundation
import KubernetesCore

/// Reads the usage of pods and containers from the cgroup filesystem. Every method blocks.
struct CgroupUsageReader: Sendable {
  var mountPoint: String = CgroupDriver.mountPoint
  var isUnified: Bool = PodCgroup.isUnified

  /// Returns the pod with the usage of each of its cgroups that exists.
  func measure(_ pod: UsageSnapshot.Pod) -> UsageSnapshot.Pod {
    var pod = pod
    pod.usage = usage(in: pod.cgroup)
    for (index, container) in pod.containers.enumerated() {
      if let usage = usage(in: container.cgroup) {
        pod.containers[index].usage = usage
      } else if let name = name(ofContainer: container.id, in: pod.cgroup) {
        let directory = "\(pod.cgroup)/\(name)"
        pod.containers[index].cgroup = directory
        pod.containers[index].usage = usage(in: directory)
      }
    }
    return pod
  }

  /// Returns the ID of a process in one of the pod's containers.
  func process(of pod: UsageSnapshot.Pod) -> String? {
    pod.containers.lazy.compactMap {
      KernelFile.text("\(path("memory", $0.cgroup))/cgroup.procs").split(separator: "\n").first
    }.first.map(String.init)
  }

  /// Finds a container's cgroup, whose name depends on the runtime. CRI-O's monitor process has a
  /// sibling cgroup with the same ID.
  func name(ofContainer id: String, in parent: String) -> String? {
    let names = try? FileManager.default.contentsOfDirectory(atPath: path("memory", parent))
    return names?.first { $0.contains(id) && !$0.contains("conmon") }
  }

  private func usage(in directory: String) -> UsageSnapshot.Usage? {
    CgroupUsageParser { KernelFile.text("\(path($0, directory))/\($1)") }
      .usage(isUnified: isUnified, at: .now)
  }

  private func path(_ controller: String, _ directory: String) -> String {
    isUnified ? mountPoint + directory : "\(mountPoint)/\(controller)\(directory)"
  }
}
