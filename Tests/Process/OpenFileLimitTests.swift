import ConnectionSupport
import Foundation
import NIOConcurrencyHelpers
import NIOCore
import Testing

@Suite(.serialized) struct OpenFileLimitTests {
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

  private func connect(_ count: Int, port: Int) async throws -> [RawConnection] {
    OpenFileLimit.raise()
    var connections: [RawConnection] = []
    for _ in 0..<count { connections.append(try await RawConnection(port: port, .none)) }
    return connections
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
      // The peer listener's backlog takes those that exceed the server's descriptors.
      let connections = try await connect(process === server ? 400 : 100, port: port)
      try await process.printed(line)
      #expect(process.output.contains("ulimit -Hn"))
      for connection in connections { connection.close() }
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
