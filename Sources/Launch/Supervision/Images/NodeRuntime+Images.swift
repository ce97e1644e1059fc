import ChildProcesses
import ContainerRuntime
import Foundation
import PodNetwork

extension NodeRuntime {
  /// Returns the names of the node's images, without those that are only an ID.
  public func imageNames() async throws -> [String] {
    try await requireContainerd(to: "list images here")
    let output = try await CommandRunner.check(
      Command([
        "ctr", "--address", socketPath, "--namespace", "k8s.io", "images", "list", "--quiet",
      ]))
    return output.split(separator: "\n").filter { !$0.hasPrefix("sha256:") }.map(String.init)
      .sorted()
  }

  /// - Throws: `OperationError` unless the runtime is containerd, runs and is accessible.
  func requireContainerd(to action: String) async throws {
    if let name = try await external?.name(), name != "containerd" {
      throw OperationError("only containerd can \(action); use the tools of \(name)")
    }
    guard access(socketPath, W_OK) == 0 else {
      throw OperationError(
        errno == EACCES
          ? "\(socketPath) is not accessible; run this command as root"
          : "containerd is not running; start the node first")
    }
  }
}
