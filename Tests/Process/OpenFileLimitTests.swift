import ChildProcesses
import ConnectionSupport
import Foundation
import NIOConcurrencyHelpers
import NIOCore
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner, .serialized) struct OpenFileLimitTests {
  private func start(_ arguments: [String], ulimit: String, in home: ServerHome) throws
    -> ServerProcess
  {
    try ServerProcess(
      arguments + ["--config", home.configuration], environment: home.environment,
      launcher: ["sh", "-c", "ulimit \(ulimit) && exec \"$@\"", "sh"])
  }

  private func port(of endpoint: ServerProcess) async throws -> Int {
    try await endpoint.printed("listening on 127.0.0.1:")
    let text = endpoint.output.components(separatedBy: "listening on 127.0.0.1:")[1]
    return try #require(Int(text.prefix(while: \.isNumber)))
  }

  /// Starts connections without suspending. The peer listener closes a silent one after 5 seconds,
  /// so on a busy machine awaited connections would never be open all at once.
  private func connect(_ count: Int, port: Int) throws -> [Int32] {
    OpenFileLimit.raise()
    let address = try SocketAddress(ipAddress: "127.0.0.1", port: port)
    let type = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    return (0..<count).map { _ in
      let descriptor = socket(AF_INET, type, 0)
      _ = address.withSockAddr { Glibc.connect(descriptor, $0, socklen_t($1)) }
      return descriptor
    }
  }

  @Test func tooManyAPIThreadsForTheLimitAreRejected() async throws {
    let directory = try TemporaryDirectory()
    try await ServerProcess(
      ["server", "--standalone", "--data", directory.path + "/data", "--api", "127.0.0.1:0"]
        + ["--api-threads", "64"],
      launcher: ["sh", "-c", "ulimit -n 128 && exec \"$@\"", "sh"]
    ).ended().expect("need a limit of 1024 open files", status: 1)
  }

  @Test func endpointRelays600WatchesUnderSoftLimitOf1024() async throws {
    OpenFileLimit.raise()
    let home = try ServerHome(ids: [1])
    let server = try start(["server", "--id", "1"], ulimit: "-Sn 1024", in: home)
    defer { server.signal(SIGKILL) }
    try await server.printed("serving")
    try await home.client(1).untilReady(server)
    let endpoint = try start(["endpoint"], ulimit: "-Sn 1024", in: home)
    defer { endpoint.signal(SIGKILL) }
    let port = try await port(of: endpoint)

    let request =
      "GET /api/v1/namespaces?watch=true&fieldSelector=metadata.name=default HTTP/1.1\r\n"
      + "Host: localhost\r\n\r\n"
    var watches: [RawConnection] = []
    defer { for watch in watches { watch.close() } }
    for _ in 0..<30 {
      for _ in 0..<20 {
        watches.append(try await RawConnection(port: port, .tls(home.credential("admin"))))
        watches.last?.send(Array(request.utf8))
      }
      for watch in watches.suffix(20) {
        try #require(try await watch.receives("ADDED"), "near watch \(watches.count)")
      }
    }
    #expect(watches.count(where: \.isOpen) == 600)
  }

  @Test func listenersLogSaturationUnderHardLimit() async throws {
    // A single server has no peer listener.
    let home = try ServerHome(ids: [1, 2])
    let peer = try home.start(2)
    defer { peer.signal(SIGKILL) }
    let server = try start(["server", "--id", "1"], ulimit: "-n 400", in: home)
    defer { server.signal(SIGKILL) }
    try await server.printed("serving")
    try await home.client(1).untilReady(server)
    let endpoint = try start(["endpoint"], ulimit: "-n 200", in: home)
    defer { endpoint.signal(SIGKILL) }

    for (process, port, line) in [
      (endpoint, try await port(of: endpoint), "the endpoint is saturated: rejecting connections"),
      (server, try home.server(1).peerPort, "the peer listener is saturated: cannot accept"),
    ] {
      // On its own thread: other tests can block the shared ones for longer than a report's interval.
      try await OwnThread.value {
        // Each batch fits the listener's backlog, and replaces the oldest once there are plenty.
        var descriptors: [Int32] = []
        defer { for descriptor in descriptors { close(descriptor) } }
        var wait = Wait(pauses: .milliseconds(20) ... .milliseconds(20))
        while !process.output.contains(line), let pause = wait.nextPause() {
          descriptors += try connect(50, port: port)
          while descriptors.count > 1_000 { close(descriptors.removeFirst()) }
          Thread.sleep(forTimeInterval: pause / .seconds(1))
        }
      }
      #expect(process.output.contains(line))
      #expect(process.output.contains("ulimit -Hn"))
    }
    try await home.client(1).untilReady(server)
  }

  @Test func logsOncePerInterval() {
    let lines = NIOLockedValueBox<[String]>([])
    let log = SaturationLog(listener: "it") { line in lines.withLockedValue { $0.append(line) } }
    for second in 0...10 {
      log.rejected(maximum: 5, now: .uptimeNanoseconds(1) + .seconds(Int64(second)))
    }
    let line =
      "it is saturated: rejecting connections at its limit of 5; "
      + "look for clients that leak connections"
    #expect(lines.withLockedValue { $0 } == [line, line + " (9 more since the last report)"])
  }
}
