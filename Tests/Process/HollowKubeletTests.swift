import Foundation
import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import ClusterHarness

/// `taffrail kubelet --hollow --real-traffic` against a server process.
@Suite(.needsRunner) struct HollowKubeletTests {
  private static let pods: String = "/api/v1/namespaces/default/pods"
  private static let requests: String = "/apis/certificates.k8s.io/v1/certificatesigningrequests"

  @Test func eachNodeIsAClientOfItsOwn() async throws {
    let directory = try TemporaryDirectory()
    let server = try await Standalone.start(directory.path + "/data", options: [])
    let client = server.client
    let arguments = [
      "kubelet", "--hollow", "2", "--real-traffic", "--root", directory.path + "/nodes",
      "--kubeconfig", server.data + "/kubeconfig",
    ]
    let first = try await Self.start(arguments)
    #expect(try Self.sockets(of: first) == 4)
    try await Self.expectWatches(["pods": 2, "services": 2, "endpointslices": 2], client)

    let pod = """
      {"metadata": {"name": "a"},
       "spec": {"nodeName": "hollow-2", "containers": [{"name": "app", "image": "app:1"}]}}
      """
    try await eventually { try await client.post(Self.pods, pod).status == 201 }
    try await eventually { CoreV1.Pod(try await client.get(Self.pods + "/a").json).isReady }
    let changes = try await runTaffrail([
      "log", "list", "pods", "-A", "--user", "system:node:hollow-2", "--kubeconfig",
      server.data + "/kubeconfig",
    ])
    changes.expect(status: 0)
    #expect(changes.output.contains("default/a"), "\(changes)")
    try await first.stop().expect(status: 0)

    let second = try await Self.start(arguments)
    #expect(try await client.get(Self.requests).json["items"]?.arrayValue?.count == 2)
    #expect(try await client.request("DELETE", Self.pods + "/a").status == 200)
    try await eventually { try await client.get(Self.pods + "/a").status == 404 }
    try await second.stop().expect(status: 0)
    try await server.process.stop().expect(status: 0)
  }

  @Test func realTrafficNeedsHollowNodes() async throws {
    let end = try await runTaffrail(["kubelet", "--real-traffic", "--kubeconfig", "none"])
    end.expect(status: 64)
    #expect(end.output.contains("--real-traffic needs --hollow"))
  }

  private static func start(_ arguments: [String]) async throws -> ServerProcess {
    let process = try ServerProcess(arguments)
    try await process.printed("registered 2 hollow nodes")
    try await process.printed("synced the informers of 2 hollow nodes")
    return process
  }

  private static func expectWatches(_ expected: [String: Int], _ client: APIClient) async throws {
    try await eventually("the watches \(expected)") {
      let lines = try await client.get("/metrics").body.split(separator: "\n")
        .filter { $0.hasPrefix("apiserver_longrunning_requests{") }
      return expected.allSatisfy { resource, count in
        lines.contains { $0.contains(#"resource="\#(resource)""#) && $0.hasSuffix(" \(count)") }
      }
    }
  }

  /// Counts the process's TCP sockets.
  private static func sockets(of process: ServerProcess) throws -> Int {
    let (files, path) = (FileManager.default, "/proc/\(process.pid)")
    let links = try files.contentsOfDirectory(atPath: path + "/fd").compactMap {
      try? files.destinationOfSymbolicLink(atPath: "\(path)/fd/\($0)")
    }
    return links.count { $0.hasPrefix("socket:") }
  }
}
