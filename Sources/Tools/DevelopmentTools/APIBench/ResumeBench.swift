import Foundation
import JSONDocument
import KubernetesCore
import NIOCore

/// Compares a mass resume of nodes' pod watches with each node listing its own pods.
public struct ResumeBench: Sendable {
  private static let pods: String = "/api/v1/namespaces/default/pods"
  private static let workers: Int = 100

  private let binary: String
  private let directory: String
  private let nodes: Int
  private let podCount: Int

  public init(binary: String, directory: String, nodes: Int, pods: Int) {
    (self.binary, self.directory, self.nodes, podCount) = (binary, directory, nodes, pods)
  }

  public func run() async throws -> (report: BenchReport, targets: [BenchTarget]) {
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let server = try await BenchedServer.start(binary: binary, data: directory)
    defer { server.stop() }
    let generator = try LoadGenerator(
      kubeconfig: server.kubeconfig, servers: [(server.kubeconfig.host, server.kubeconfig.port)])
    let connections = try await generator.connect(2)
    let pid = server.pid

    func revision() async throws -> String {
      let list = try await connections.one(.get(Self.pods + "?limit=1"), keptBytes: 1 << 20)
      return try JSONValue(parsing: list.beginning).meta.resourceVersion
    }
    /// Returns the server's CPU time for one request of each node, in milliseconds.
    func cost(_ query: String) async throws -> Double {
      let meter = CPUMeter([pid])
      _ = try await connections.run(workers: Self.workers, count: nodes, status: 200) {
        .get("/api/v1/pods?fieldSelector=spec.nodeName%3Dnode-\($0)\(query)")
      }
      return meter.serverSeconds * 1_000
    }
    /// Returns the cost of resuming each watch, with the relist that follows a 410.
    func resume(from revision: String) async throws -> (milliseconds: Double, relists: Bool) {
      let query = "&watch=1&timeoutSeconds=1&resourceVersion=\(revision)"
      let watches = try await cost(query)
      let sample = try await connections.one(
        .get("/api/v1/pods?fieldSelector=spec.nodeName%3Dnode-0\(query)"))
      let relists = sample.beginning.contains(#""code":410"#)
      return (watches + (relists ? try await cost("") : 0), relists)
    }

    let old = try await revision()
    _ = try await connections.run(workers: 16, count: podCount, status: 201, request: pod)
    let recent = try await revision()
    _ = try await connections.run(workers: 16, count: min(podCount, 1_000), status: 200) {
      LoadRequest(
        method: "PATCH", path: "\(Self.pods)/pod-\($0)",
        contentType: "application/merge-patch+json",
        body: ByteBuffer(string: #"{"metadata":{"labels":{"changed":"true"}}}"#))
    }
    // The projection catches up, and the first list builds the node index.
    try await Task.sleep(for: .seconds(3))
    _ = try await cost("")
    let list = try await cost("")
    var report = BenchReport()
    report.add("resume", "each node lists its pods: CPU of the server", list, "ms")
    var targets: [BenchTarget] = []
    for (name, start) in [("the last 1,000 writes", recent), ("the first pod", old)] {
      let (milliseconds, relists) = try await resume(from: start)
      let title = "resume from before \(name)" + (relists ? " (410, relist)" : "")
      report.add("resume", "\(title): CPU of the server", milliseconds, "ms")
      targets.append(
        BenchTarget(name: "\(title), in lists", value: milliseconds / list, bound: .atMost(5)))
    }
    try await connections.close()
    await generator.shutDown()
    return (report, targets)
  }

  @Sendable private func pod(_ number: Int) -> LoadRequest {
    let pod: JSONValue = [
      "metadata": ["name": "pod-\(number)"],
      "spec": [
        "nodeName": "node-\(number % nodes)", "containers": [["name": "c", "image": "image"]],
      ],
    ]
    return LoadRequest(
      method: "POST", path: Self.pods, contentType: "application/json",
      body: ByteBuffer(bytes: pod.serialized()))
  }
}
