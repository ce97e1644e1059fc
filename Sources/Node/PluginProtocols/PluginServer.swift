import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import Glibc
import SwiftProtobuf

/// Serves gRPC methods on a Unix socket that only its owner can use.
public struct PluginServer: Sendable {
  private var router: RPCRouter<HTTP2ServerTransport.Posix> = RPCRouter()

  public init() {}

  /// Adds a unary method. A `PluginError` from `respond` reaches the client with its code.
  public mutating func add<Request: Message, Response: Message>(
    _ service: String, _ method: String,
    respond: @escaping @Sendable (Request) async throws -> Response
  ) {
    addStream(service, method) { (request: Request, send: (Response) async throws -> Void) in
      try await send(try await respond(request))
    }
  }

  /// Adds a server-streaming method. The stream ends when `respond` returns.
  public mutating func addStream<Request: Message, Response: Message>(
    _ service: String, _ method: String,
    respond:
      @escaping @Sendable (Request, _ send: (Response) async throws -> Void) async throws ->
      Void
  ) {
    router.registerHandler(
      forMethod: MethodDescriptor(fullyQualifiedService: service, method: method),
      deserializer: ProtobufDeserializer<Request>(), serializer: ProtobufSerializer<Response>()
    ) { stream, _ in
      let request = try await ServerRequest(stream: stream).message
      return StreamingServerResponse { writer in
        do {
          try await respond(request) { try await writer.write($0) }
        } catch let error as PluginError {
          throw error.status
        } catch {
          throw RPCError(code: .unknown, message: "\(error)")
        }
        return [:]
      }
    }
  }

  /// Replaces the socket and serves until cancelled.
  ///
  /// - Parameter socket: An absolute path in an existing directory.
  /// - Parameter listening: Called once clients can connect.
  public func run(socket: String, listening: @escaping @Sendable () -> Void = {})
    async throws(PluginError)
  {
    let name = socket.split(separator: "/").last ?? ""
    let directory = try ShortPath(String(socket.dropLast(name.count)))
    defer { withExtendedLifetime(directory) {} }
    unlink(socket)
    let transport = HTTP2ServerTransport.Posix(
      address: .unixDomainSocket(path: "\(directory.alias)/\(name)"), transportSecurity: .plaintext)
    let server = GRPCServer(transport: transport, router: router)
    do {
      try await withThrowingDiscardingTaskGroup { group in
        group.addTask {
          guard (try? await transport.listeningAddress) != nil else { return }
          chmod(socket, 0o600)
          listening()
        }
        try await server.serve()
      }
    } catch {
      guard Task.isCancelled else {
        throw PluginError(.unavailable, "cannot serve \(socket): \(error)")
      }
    }
  }
}
