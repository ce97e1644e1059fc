import Foundation
import Testing

@testable import ClusterHarness

/// Runs the `sh` blocks of `Docs/start/testing-operators.md` as one script, which starts and stops its
/// own standalone server.
enum OperatorGuide {
  static func run(_ cluster: TestCluster) throws {
    let page = try String(
      contentsOfFile: cluster.repository + "/Docs/start/testing-operators.md", encoding: .utf8)
    let blocks = page.components(separatedBy: "```").filter { $0.hasPrefix("sh\n") }
    let script = blocks.map { $0.dropFirst("sh".count) }.joined()
    let directory = URL(fileURLWithPath: cluster.binary).deletingLastPathComponent().path
    let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
    Shell(environment: ["PATH": "\(directory):\(path)"]).run(["sh", "-ec", script])
      .expect("configmap/dependent created", "\"test\" deleted", "generic-garbage-collector")
  }
}
