import Foundation
import JSONDocument
import KubernetesCore
import NIOHTTP2
import NIOPosix
import TestSupport
import Testing

@testable import KubernetesClient

@Suite struct HTTP2ClientTests {
  private static let event: HTTP2TestServer.Action = .stream(
    #"{"type":"ADDED","object":{}}"# + "\n")
  private static let success: HTTP2TestServer.Action = .respond(200, "{}")

  /// Returns once the watch has received an event or has ended.
  private func startWatch(_ client: HTTPSClient) async -> Task<Void, any Error> {
    let (started, starting) = AsyncStream.makeStream(of: Void.self)
    let task = Task {
      defer { starting.finish() }
      try await client.watch(.pods, namespace: nil, after: "1", options: ListOptions()) { _ in
        starting.finish()
      }
    }
    for await _ in started {}
    return task
  }

  private func create(_ client: HTTPSClient) async throws {
    _ = try await client.create(.pods, namespace: "a", object: [:])
  }

  @Test func concurrentRequestsAndWatchesShareOneDial() async throws {
    let server = try await HTTP2TestServer {
      [$0.isWatch ? Self.event : .respond(200, "\"\($0.path)\"")]
    }
    let client = try server.client()
    let watches = await withTaskGroup(of: Task<Void, any Error>.self) { group in
      for number in 0..<150 {
        group.addTask {
          #expect((try? await client.read(path: "/\(number)")) == .string("/\(number)"))
          return await startWatch(client)
        }
      }
      return await group.reduce(into: []) { $0.append($1) }
    }
    for watch in watches { watch.cancel() }
    for watch in watches { await #expect(throws: CancellationError.self) { try await watch.value } }
    _ = try await client.read(path: "/last")
    #expect(server.acceptedConnections == 1)
    #expect(server.resets == 150)
  }

  @Test func theStreamLimitOpensAnotherConnection() async throws {
    let server = try await HTTP2TestServer(maximumStreams: 2) {
      [$0.isWatch ? Self.event : Self.success]
    }
    let client = try server.client()
    let watches = [await startWatch(client), await startWatch(client)]
    try await create(client)
    #expect(server.requests.map(\.connection) == [1, 1, 2])
    for watch in watches { watch.cancel() }
  }

  @Test(arguments: [HTTP2TestServer.Action.reset(.refusedStream), .goAway(lastStream: .rootStream)])
  func anUnprocessedWriteIsRepeated(refusal: HTTP2TestServer.Action) async throws {
    let server = try await HTTP2TestServer {
      [$0.connection == 1 && $0.stream == 1 ? refusal : Self.success]
    }
    try await create(server.client { $0.retryBudgetMilliseconds = 0 })
    #expect(server.requests.count == 2)
  }

  @Test(arguments: [HTTP2TestServer.Action.reset(.internalError), .hangUp], [false, true])
  func onlyAReadIsRepeatedAfterALoss(loss: HTTP2TestServer.Action, isRead: Bool) async throws {
    let server = try await HTTP2TestServer {
      [$0.connection == 1 && $0.stream == 1 ? loss : Self.success]
    }
    let response = try? await server.client().raw(method: isRead ? "GET" : "POST", path: "/a")
    #expect(response?.status == (isRead ? 200 : nil))
    #expect(server.requests.count == (isRead ? 2 : 1))
  }

  @Test(arguments: [
    [HTTP2TestServer.Action.goAway(lastStream: .maxID), success], [.respond(503, "{}")],
  ])
  func aLeavingServerFinishesTheWriteAndLosesTheWatch(last: [HTTP2TestServer.Action]) async throws {
    let server = try await HTTP2TestServer {
      $0.isWatch ? [Self.event] : $0.connection == 1 ? last : [Self.success]
    }
    let client = try server.client()
    let watch = await startWatch(client)
    _ = try await client.raw(method: "POST", path: "/a")
    try await watch.value
    try await create(client)
    #expect(server.requests.map(\.connection) == [1, 1, 2])
    try await eventually("the first connection closes") { server.openConnections == 1 }
  }

  @Test func withTheRulesOfClientGoAWatchOutlastsGoAway() async throws {
    let server = try await HTTP2TestServer {
      $0.isWatch ? [.goAway(lastStream: $0.stream), Self.event] : [Self.success]
    }
    let client = try HTTPSClient(
      configuration: server.configuration,
      options: server.client { $0.silenceTimeoutSeconds = 600 }.options, rules: .clientGo())
    let watch = await startWatch(client)
    try await create(client)
    #expect(server.requests.map(\.connection) == [1, 2])
    watch.cancel()
    await #expect(throws: CancellationError.self) { try await watch.value }
  }

  @Test func aWatchLeavesAServerThatIgnoresPings() async throws {
    let server = try await HTTP2TestServer { $0.isWatch ? [Self.event, .freeze] : [Self.success] }
    let client = try server.client { $0.silenceTimeoutSeconds = 2 }
    let failure = await #expect(throws: APIStatus.self) { try await startWatch(client).value }
    #expect(failure?.message == "the connection was silent for 2 s")
    _ = try await client.read(path: "/a")
    #expect(server.requests.last?.connection != 1)
  }

  @Test func pingsKeepAQuietWatch() async throws {
    let server = try await HTTP2TestServer { _ in [Self.event] }
    let watch = await startWatch(try server.client { $0.silenceTimeoutSeconds = 4 })
    try await eventually("the second PING") { server.pings >= 2 }
    watch.cancel()
    await #expect(throws: CancellationError.self) { try await watch.value }
  }

  @Test func aSilentReadMovesToANewConnection() async throws {
    let server = try await HTTP2TestServer { $0.connection == 1 ? [] : [Self.success] }
    _ = try await server.client { $0.silenceTimeoutSeconds = 1 }.read(path: "/a")
    #expect(server.requests.map(\.connection) == [1, 2])
  }

  @Test func aSlowServerKeepsItsConnectionAndWatchesForTwoExpiries() async throws {
    let server = try await HTTP2TestServer { $0.isWatch ? [Self.event] : [] }
    // The watch's PINGs show every two seconds that the server is alive.
    let client = try server.client { $0.silenceTimeoutSeconds = 4 }
    let watch = await startWatch(client)
    for _ in 0..<3 {
      let failure = await #expect(throws: APIStatus.self) {
        try await client.raw(method: "GET", path: "/a", timeoutMilliseconds: 8_500)
      }
      #expect(failure?.code == 504)
    }
    #expect(server.requests.map(\.connection) == [1, 1, 1, 1])
    try await watch.value
  }

  @Test func aRenewedCertificateReplacesTheConnection() async throws {
    let server = try await HTTP2TestServer { [$0.isWatch ? Self.event : Self.success] }
    let path = FileManager.default.temporaryDirectory.path + "/kubeconfig-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: path) }
    func write(_ user: TestCertificates) throws {
      try """
      current-context: a
      contexts: [{name: a, context: {cluster: a, user: a}}]
      clusters:
      - name: a
        cluster:
          server: \(server.url)
          certificate-authority-data: \(Data(server.certificates.authority).base64EncodedString())
      users:
      - name: a
        user:
          client-certificate-data: \(Data(user.client).base64EncodedString())
          client-key-data: \(Data(user.clientKey).base64EncodedString())
      """.write(toFile: path, atomically: true, encoding: .utf8)
    }
    try write(server.certificates)
    let client = try HTTPSClient(configuration: .load(path: path))
    let watch = await startWatch(client)
    try write(TestCertificates())
    try await eventually("a new connection") {
      try await create(client)
      return server.requests.last?.connection != 1
    }
    try await watch.value
    try await eventually("the first connection closes") { server.openConnections == 1 }
  }

  @Test func aResponseMayExceedTheWindows() async throws {
    let server = try await HTTP2TestServer { _ in
      [.respond(200, String(repeating: "x", count: 1 << 20))]
    }
    var connector = try HTTPConnector(
      configuration: server.configuration, group: MultiThreadedEventLoopGroup.singleton)
    connector.windowBytes = 100_000
    let client = HTTPSClient(
      configuration: try server.configuration, options: .init(), connector: connector)
    #expect(try await client.raw(method: "GET", path: "/a").body.count == 1 << 20)
  }

  @Test func anEarlyResponseFreesItsStream() async throws {
    let server = try await HTTP2TestServer(maximumStreams: 1) { _ in [.respond(413, "{}")] }
    let client = try server.client()
    let body = [UInt8](repeating: 0, count: 200_000)
    #expect(try await client.raw(method: "POST", path: "/a", body: body).status == 413)
    #expect(try await client.raw(method: "GET", path: "/b").status == 413)
    #expect(server.requests.map(\.connection) == [1, 1])
  }

  @Test func aControlCharacterFailsOnlyItsRequest() async throws {
    let server = try await HTTP2TestServer { _ in [Self.success] }
    let client = try server.client()
    let failure = await #expect(throws: APIStatus.self) {
      try await client.raw(method: "POST", path: "/a", body: [], contentType: "a\r\nb: c")
    }
    #expect(failure?.code == 400)
    try await create(client)
    #expect(server.requests.map(\.connection) == [1])
  }

  @Test(arguments: [false, true])
  func aListIsPagedAndSurvivesAnExpiredToken(expires: Bool) async throws {
    let server = try await HTTP2TestServer { request in
      switch request.path {
      case "/api/v1/pods?limit=2":
        [.respond(200, #"{"metadata":{"resourceVersion":"7","continue":"t"},"items":[1,2]}"#)]
      case "/api/v1/pods?limit=2&continue=t":
        [.respond(expires ? 410 : 200, #"{"metadata":{"resourceVersion":"7"},"items":[3]}"#)]
      case "/api/v1/pods": [.respond(200, #"{"metadata":{"resourceVersion":"9"},"items":[2,4]}"#)]
      default: [.respond(404, "")]
      }
    }
    let list = try await server.client { $0.pageSize = 2 }
      .list(.pods, namespace: nil, options: ListOptions())
    #expect(list.items == (expires ? [2, 4] : [1, 2, 3]))
    #expect(list.resourceVersion == (expires ? "9" : "7"))
  }
}
