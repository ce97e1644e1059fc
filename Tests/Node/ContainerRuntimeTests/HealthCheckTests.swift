import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import Testing

@testable import ContainerRuntime

@Suite struct HealthCheckTests {
  /// Answers for the services `ready` and `busy`, and for the server as a whole.
  private func withServer(isIPv6: Bool = false, _ body: (Int) async throws -> Void) async throws {
    var router = RPCRouter<HTTP2ServerTransport.Posix>()
    router.registerHandler(
      forMethod: HealthCheck.method,
      deserializer: ProtobufDeserializer<Grpc_Health_V1_HealthCheckRequest>(),
      serializer: ProtobufSerializer<Grpc_Health_V1_HealthCheckResponse>()
    ) { request, _ in
      let request = try await ServerRequest(stream: request)
      let statuses: [String: Grpc_Health_V1_HealthCheckResponse.ServingStatus] = [
        "": .serving, "ready": .serving, "busy": .notServing,
      ]
      guard let status = statuses[request.message.service] else {
        return StreamingServerResponse(
          error: RPCError(code: .notFound, message: "no service \(request.message.service)"))
      }
      var response = Grpc_Health_V1_HealthCheckResponse()
      response.status = status
      return StreamingServerResponse(single: ServerResponse(message: response))
    }
    let transport = HTTP2ServerTransport.Posix(
      address: isIPv6 ? .ipv6(host: "::1", port: 0) : .ipv4(host: "127.0.0.1", port: 0),
      transportSecurity: .plaintext)
    let server = GRPCServer(transport: transport, router: router)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try await server.serve() }
      let address = try await transport.listeningAddress
      let port = try #require(address.ipv4?.port ?? address.ipv6?.port)
      try await body(port)
      server.beginGracefulShutdown()
      try await group.waitForAll()
    }
  }

  private func check(_ port: Int, _ service: String) async -> String? {
    await HealthCheck(address: "127.0.0.1", port: port, service: service, timeoutSeconds: 600).run()
  }

  @Test func tellsWhatTheServerSays() async throws {
    try await withServer { port in
      #expect(await check(port, "") == nil)
      #expect(await check(port, "ready") == nil)
      #expect(await check(port, "busy") == "service unhealthy (responded with \"NOT_SERVING\")")
      #expect(await check(port, "other")?.contains("no service other") == true)
    }
  }

  @Test func reachesAnIPv6Address() async throws {
    try await withServer(isIPv6: true) { port in
      let check = HealthCheck(address: "::1", port: port, service: "", timeoutSeconds: 600)
      #expect(await check.run() == nil)
    }
  }

  @Test func aServerWithoutHealthSaysSo() async throws {
    let transport = HTTP2ServerTransport.Posix(
      address: .ipv4(host: "127.0.0.1", port: 0), transportSecurity: .plaintext)
    let server = GRPCServer(
      transport: transport, router: RPCRouter<HTTP2ServerTransport.Posix>())
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try await server.serve() }
      let port = try #require(try await transport.listeningAddress.ipv4?.port)
      #expect(await check(port, "")?.contains("does not implement") == true)
      server.beginGracefulShutdown()
      try await group.waitForAll()
    }
  }

  @Test func nobodyListens() async {
    // Port 1 is free everywhere: who would listen there needs root.
    #expect(await check(1, "") != nil)
  }
}
