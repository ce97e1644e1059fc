import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import SwiftProtobuf

/// Calls a plugin's gRPC services over its Unix socket.
///
/// Each call has a connection of its own, so a restarted plugin is reached at once, and a call to
/// one that is down fails at once with `unavailable`.
public struct PluginConnection: Sendable, Hashable {
  /// The largest message in either direction.
  static let maximumMessageBytes: Int = 16 << 20

  public let socket: String

  /// - Parameter socket: An absolute path of any length.
  public init(socket: String) { self.socket = socket }

  /// Makes a unary call.
  ///
  /// - Parameter service: The full name, such as `csi.v1.Node`.
  public func call<Response: Message>(
    _ service: String, _ method: String, _ request: some Message, timeout: Duration
  ) async throws(PluginError) -> Response {
    try await withClient { client in
      try await client.unary(
        request: ClientRequest(message: request),
        descriptor: MethodDescriptor(fullyQualifiedService: service, method: method),
        serializer: ProtobufSerializer(), deserializer: ProtobufDeserializer<Response>(),
        options: Self.options(timeout: timeout)
      ) { try $0.message }
    }
  }

  /// Makes a server-streaming call without a deadline. Returns when the plugin ends the stream.
  public func stream<Response: Message>(
    _ service: String, _ method: String, _ request: some Message,
    receive: @escaping @Sendable (Response) async -> Void
  ) async throws(PluginError) {
    try await withClient { client in
      try await client.serverStreaming(
        request: ClientRequest(message: request),
        descriptor: MethodDescriptor(fullyQualifiedService: service, method: method),
        serializer: ProtobufSerializer(), deserializer: ProtobufDeserializer<Response>(),
        options: Self.options(timeout: nil)
      ) { response in
        for try await message in response.messages { await receive(message) }
      }
    }
  }

  private static func options(timeout: Duration?) -> CallOptions {
    var options = CallOptions.defaults
    options.timeout = timeout
    options.waitForReady = false
    options.maxRequestMessageBytes = maximumMessageBytes
    options.maxResponseMessageBytes = maximumMessageBytes
    return options
  }

  private func withClient<Value>(
    _ body: (GRPCClient<HTTP2ClientTransport.Posix>) async throws -> Value
  ) async throws(PluginError) -> Value {
    let path = try ShortPath(socket)
    do {
      let client = GRPCClient(
        transport: try HTTP2ClientTransport.Posix(
          target: .unixDomainSocket(path: path.alias, authority: "localhost"),
          transportSecurity: .plaintext))
      // Cancelled and not awaited: a graceful shutdown would wait for a plugin that hangs.
      let connection = Task {
        try? await client.runConnections()
        withExtendedLifetime(path) {}
      }
      defer { connection.cancel() }
      return try await body(client)
    } catch {
      let failure = PluginError(error)
      throw PluginError(failure.code, failure.message.replacing(path.alias, with: socket))
    }
  }
}
