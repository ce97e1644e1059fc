import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation
import PodNetwork
import Supervision

/// Stops everything that `ClusterStart` started, also after its supervisor was killed.
public struct ClusterStop: Sendable {
  let configuration: ClusterConfiguration
  let home: TaffrailHome
  let progress: ProgressReport

  public init(
    configuration: ClusterConfiguration, home: TaffrailHome,
    progress: ProgressReport = ProgressReport()
  ) {
    // What runs is what was started, not what the file says by now.
    let started = try? ClusterConfiguration.load(path: home.runningConfiguration)
    self.configuration = started ?? configuration
    self.home = home
    self.progress = progress
  }

  /// Harmless when nothing runs. `wipe`: removes the home folder as well.
  ///
  /// - Throws: an error that says what is left.
  public func run(wipe: Bool) async throws {
    guard home.exists else {
      progress.note("There is no cluster in \(home.path).")
      return
    }
    if wipe { progress.note("Deleting \(dataSummary).") }
    try await ProcessStop(home: home, progress: progress).run(of: "cluster")
    let fallback = HollowFallback(home: home)
    let isHollow = fallback.recordedReason != nil
    let hasNodes = isHollow ? !fallback.formerNodes(of: configuration).isEmpty : !configuration.nodes.isEmpty
    if hasNodes, NodeRequirements.missing().isEmpty {
      let failures = await ClusterPlan.tearDownNodes(
        configuration: configuration, home: home, removingState: wipe)
      // A machine that cannot run containers may also deny the commands that look for their remains.
      guard failures.isEmpty || isHollow else {
        throw OperationError(
          "cleanup is incomplete:\n\(failures.joined(separator: "\n"))")
      }
      for failure in failures { progress.note("warning: \(failure)") }
    }
    for name in (try? FileManager.default.contentsOfDirectory(atPath: home.runFolder)) ?? [] {
      if name.hasSuffix(".pid") { unlink("\(home.runFolder)/\(name)") }
    }
    unlink(home.runningConfiguration)
    if wipe {
      try await progress.step("Removing \(home.path)") {
        try refuseMounts()
        try home.wipe()
      }
    }
  }

  /// Names the data that a wipe deletes.
  private var dataSummary: String {
    let volumes = configuration.nodes.flatMap { node in
      let directory = "\(home.nodeFolder(node.name))/kubelet/volumes"
      return ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
        .filter { !$0.hasPrefix(".") }
    }
    let drivers = configuration.nodes.flatMap { node in
      DriverData.paths(kubeletDirectory: "\(home.nodeFolder(node.name))/kubelet")
    }
    return "all replicas, keys and backups in \(home.path)"
      + (volumes.isEmpty ? "" : ", and the volumes \(volumes.sorted().joined(separator: ", "))")
      + (drivers.isEmpty ? "" : ", and the driver data \(drivers.joined(separator: ", "))")
  }

  /// Removing a folder reaches through mounts in it, into files that are not the cluster's.
  private func refuseMounts() throws {
    guard let point = MountTable.mountPoints(below: home.path).first else {
      return
    }
    throw OperationError("\(point) is still mounted; unmount it and try again")
  }
}
