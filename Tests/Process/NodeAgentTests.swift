import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// The node agent as a process.
@Suite(.needsRunner) struct NodeAgentTests {
  @Test func toldToStopItEndsInOrder() async throws {
    let folder = try TemporaryDirectory()
    let server = try await Standalone.start(folder.path + "/data").process
    let agent = try ServerProcess([
      "kubelet", "--hollow", "2", "--kubeconfig", folder.path + "/data/kubeconfig",
    ])
    try await agent.printed("registered 2 hollow nodes")
    try await agent.stop().expect(status: 0)
    try await server.stop().expect(status: 0)
  }
}
