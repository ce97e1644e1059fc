import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct ClusterScaleTests {
  @Test func theClusterBenchmarkRunsAndRemovesItsFiles() async throws {
    let directory = try TemporaryDirectory()
    let end = try await runTaffrail(
      [
        "bench", "cluster", "--scenarios", "anti-affinity,memory,envelope", "--nodes", "1,3,3",
        "--workload", "2x2", "--constrained-workload", "2x3", "--envelope-pods", "4",
        "--memory-pods", "4",
      ], environment: ["TMPDIR": directory.path])
    end.expect(status: 0)
    #expect(end.output.contains("4 pods: delete") && end.output.contains("nodes turned NotReady"))
    #expect(end.output.contains("peak / steady memory"))
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
  }

  @Test func theNodeBenchmarkRestartsItsHostsAndRemovesItsFiles() async throws {
    let directory = try TemporaryDirectory()
    let end = try await runTaffrail(
      ["bench", "nodes", "--nodes", "3", "--pods", "3"]
        + ["costs", "rollout", "kill"].flatMap { ["--skip", $0] },
      environment: ["TMPDIR": directory.path])
    end.expect("restart of all nodes", status: 0)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
  }

  @Test func theIdleBenchmarkNeedsRunningProcesses() async throws {
    let command = ["bench", "idle", "--seconds", "1", "--pid"]
    try await runTaffrail(command + ["\(getpid())"]).expect("CPU s/min", status: 0)
    try await runTaffrail(command + ["\(Int32.max)"]).expect("is not running", status: 1)
  }

  @Test(.serialized, arguments: [false, true])
  func theWriteBenchmarkRunsAndRemovesItsFiles(usesWebhook: Bool) async throws {
    let directory = try TemporaryDirectory()
    let end = try await runTaffrail(
      ["bench", "writes", "--setups", "one,three", "--rounds", "1", "--seconds", "0.2"]
        + (usesWebhook ? ["--webhook"] : []),
      environment: ["TMPDIR": directory.path])
    end.expect(status: 0)
    #expect(end.output.contains("CPU of server-3") && end.output.contains("CPU of endpoint"))
    #expect(end.output.contains("connections to the webhook") == usesWebhook)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
  }

  /// Each watch gets its own pods, and then a bookmark at the revision of the last other write.
  @Test func selectiveWatchesGetTheirEventsAndTheLatestBookmark() async throws {
    let directory = try TemporaryDirectory()
    let server = try await Standalone.start(
      directory.path + "/data",
      options: ["--controllers", "none", "--disable-admission-plugins", "ServiceAccount"])
    @Sendable func create(_ name: String, in namespace: String, on node: String) async throws -> Int
    {
      let response = try await server.client.post(
        "/api/v1/namespaces/\(namespace)/pods",
        #"{"metadata":{"name":"\#(name)"},"spec":{"nodeName":"\#(node)","containers":[{"name":"c","image":"x"}]}}"#
      )
      let version = try JSONValue(parsing: response.body).at("metadata", "resourceVersion")
      return try #require(version?.stringValue.flatMap { Int($0) })
    }
    let start = try await create("first", in: "default", on: "other")
    let expected: [String: [String]] = [
      "pods?fieldSelector=spec.nodeName%3Dn1&": ["a", "c"],
      "pods?fieldSelector=metadata.name%3Da&": ["a", "a"], "namespaces/default/pods?": ["a"],
      "watch/namespaces/kube-system/pods/a?": ["a"],
    ]
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (path, names) in expected {
        group.addTask {
          let query = "watch=1&allowWatchBookmarks=1&bookmarkSeconds=1&timeoutSeconds=6"
          let response = try await server.client.get(
            "/api/v1/\(path)\(query)&resourceVersion=\(start)")
          let objects = try response.body.split(separator: "\n").map {
            try JSONValue(parsing: String($0)).at("object", "metadata")
          }
          #expect(objects.compactMap { $0?["name"]?.stringValue } == names, "\(path)")
          #expect(
            objects.last??["resourceVersion"]?.stringValue.flatMap { Int($0) } ?? 0 >= start + 4)
        }
      }
      // The watches are live only once the server counts them.
      let started = "taffrail_watches_started_total \(expected.count)"
      try await eventually { try await server.client.get("/metrics").body.contains(started) }
      _ = try await create("a", in: "default", on: "n1")
      _ = try await create("a", in: "kube-system", on: "n2")
      _ = try await create("c", in: "kube-system", on: "n1")
      _ = try await create("last", in: "kube-public", on: "n3")
      try await group.waitForAll()
    }
    try await server.process.stop().expect(status: 0)
  }
}
