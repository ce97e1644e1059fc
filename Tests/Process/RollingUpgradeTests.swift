import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization
import TestSupport
import Testing

@testable import ClusterHarness

/// Replaces the servers one at a time while clients write through the endpoint.
///
/// `TAFFRAIL_OLD_BINARY` names the executable to upgrade from. Without it, the test restarts the
/// current one.
@Suite(.needsRunner) struct RollingUpgradeTests {
  private final class Writes: Sendable {
    let acknowledged: Mutex<Set<String>> = Mutex([])
    let failures: Mutex<[String]> = Mutex([])
    let isStopping: Atomic<Bool> = Atomic(false)
    private let slowdown: Mutex<ContinuousClock.Instant?> = Mutex(nil)

    private var isSlow: Bool { slowdown.withLock { $0.map { $0 < .now } ?? false } }

    /// Creates objects on a kept-alive connection, and never repeats a request.
    func run(_ resource: GroupVersionResource, writer: Int, client: HTTPSClient) async {
      for number in 0... {
        guard !isStopping.load(ordering: .relaxed) else { return }
        let name = "w\(writer)-\(number)"
        do {
          _ = try await client.create(
            resource, namespace: "default",
            object: ["metadata": ["name": .string(name)], "data": ["value": "dGV4dA=="]])
          _ = acknowledged.withLock { $0.insert(name) }
        } catch {
          failures.withLock { $0.append("\(name): \(error)") }
        }
        try? await Task.sleep(for: .milliseconds(5))
        for _ in 0..<50 where isSlow { try? await Task.sleep(for: .milliseconds(100)) }
      }
    }

    /// Runs `start`, which waits for a new process. After 3 seconds, each writer slows to one write
    /// in 5 seconds: at the full rate, emulated servers leave that process almost no CPU.
    func yielding(to start: () async throws -> Void) async rethrows {
      slowdown.withLock { $0 = .now + .seconds(3) }
      defer { slowdown.withLock { $0 = nil } }
      try await start()
    }

    /// Returns after 20 more writes have been acknowledged.
    func progress() async throws {
      let goal = acknowledged.withLock { $0.count } + 20
      try await eventually("writes, after \(failures.withLock { $0.suffix(3) })") {
        acknowledged.withLock { $0.count } >= goal
      }
    }
  }

  @Test func noWriteFailsOrIsLost() async throws {
    let old =
      try ProcessInfo.processInfo.environment["TAFFRAIL_OLD_BINARY"] ?? TaffrailBinary.path()
    let home = try ServerHome(ids: [1, 2, 3])
    func startOld(_ arguments: String...) throws -> ServerProcess {
      try ServerProcess(
        command: [old] + arguments + ["--config", home.configuration], environment: home.environment
      )
    }
    var servers = try (1...3).map { try startOld("server", "--id", String($0)) }
    let endpoint = try startOld("endpoint")
    defer { for process in servers + [endpoint] { process.signal(SIGKILL) } }
    try await endpoint.printed("listening")
    for id in 1...3 {
      try await servers[id - 1].printed("serving")
      try await home.client(id).untilReady(servers[id - 1])
    }
    let client = try HTTPSClient(
      configuration: try KubeConfiguration.load(path: home.home + "/kubeconfig"),
      options: .init(retryBudgetMilliseconds: 0))
    defer { client.shutDown() }
    let resources: [GroupVersionResource] = [.configMaps, .secrets]
    let writes = Writes()
    let writers = (0..<6).map { writer in
      Task { await writes.run(resources[writer % 2], writer: writer, client: client) }
    }
    defer { writes.isStopping.store(true, ordering: .relaxed) }

    for id in 1...3 {
      // The hardest case: each server is the leader when it stops.
      try await writes.yielding {
        try await home.run("cluster", "transfer", String(id)).expect(status: 0)
      }
      try await writes.progress()
      try await servers[id - 1].stop().expect(status: 0)
      try await writes.progress()
      servers[id - 1] = try home.start(id)
      try await writes.yielding {
        try await servers[id - 1].printed("serving")
        try await home.client(id).untilReady(servers[id - 1])
      }
    }
    try await writes.progress()
    writes.isStopping.store(true, ordering: .relaxed)
    for writer in writers { await writer.value }

    #expect(writes.failures.withLock { $0 } == [])
    let acknowledged = writes.acknowledged.withLock { $0 }
    for id in 1...3 {
      var stored: Set<String> = []
      for resource in ["configmaps", "secrets"] {
        let list = try await home.client(id).get("/api/v1/namespaces/default/\(resource)")
        for item in list.json["items"]?.arrayValue ?? []
        where item.at("data", "value") == "dGV4dA==" {
          stored.insert(item.at("metadata", "name")?.stringValue ?? "")
        }
      }
      #expect(acknowledged.subtracting(stored) == [], "lost on server \(id)")
    }
    print("rolling upgrade from \(old): \(acknowledged.count) writes acknowledged")
  }
}
