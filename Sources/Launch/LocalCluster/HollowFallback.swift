import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation
import Supervision

/// The decision to run hollow nodes in place of the configured ones. `up` makes and records it
/// before anything starts, and the supervisor and later commands follow the record.
public struct HollowFallback: Sendable {
  private let home: TaffrailHome
  private var recordPath: String { "\(home.runFolder)/hollow-fallback" }

  public init(home: TaffrailHome) { self.home = home }

  /// The reason why the latest start used hollow nodes; nil if it did not.
  public var recordedReason: String? { try? String(contentsOfFile: recordPath, encoding: .utf8) }

  /// Returns the reason why the nodes run no containers; nil if they do. A running cluster keeps
  /// the nodes that it started with.
  public func reason() async throws -> String? {
    guard ProcessIdentity.running(pidFile: home.pidFile("supervisor")) != nil else {
      return try await ContainerProbe(home: home).obstacle()
    }
    let missing = NodeRequirements.missing()
    return recordedReason ?? (missing.isEmpty ? nil : NodeRequirements.advice(missing))
  }

  func record(reason: String?) throws {
    guard let reason else {
      unlink(recordPath)
      return
    }
    try AtomicFile.write(reason, to: recordPath, mode: 0o644)
  }

  /// Returns the names of the configured nodes that have run containers before.
  func formerNodes(of configuration: ClusterConfiguration) -> [String] {
    configuration.nodes.map(\.name).filter { access(home.nodeFolder($0), F_OK) == 0 }
  }

  /// - Throws: `OperationError` if a node holds data, which hollow nodes would hide.
  func checkNoVolumes(of configuration: ClusterConfiguration, reason: String) throws {
    let paths = formerNodes(of: configuration).flatMap { node in
      let kubelet = "\(home.nodeFolder(node))/kubelet"
      let volumes = try? FileManager.default.contentsOfDirectory(atPath: "\(kubelet)/volumes")
      // A directory that cannot be read may hold volumes.
      if access("\(kubelet)/volumes", R_OK) != 0, errno == EACCES { return [kubelet] }
      return (volumes ?? []).filter { !$0.hasPrefix(".") }.map { "\(kubelet)/volumes/\($0)" }
        + DriverData.paths(kubeletDirectory: kubelet)
    }
    guard !paths.isEmpty else { return }
    throw OperationError(
      """
      this machine \(reason)
      Hollow nodes cannot serve the data of this cluster's nodes: \(paths.sorted().joined(separator: ", "))
      To start without that data, which stays on disk, set `nodes: []` and \
      `hollowNodes: \(configuration.hollowNodes + configuration.nodes.count)` in \(configuration.path).
      """)
  }
}
