import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import Glibc
import NIOCore
import NIOPosix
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

  /// Replaces the socket and serves until cancelled. Open connections end shortly afterwards.
  ///
  /// - Parameter socket: An absolute path in an existing directory.
  /// - Parameter listening: Called once clients can connect.
  public func run(socket: String, listening: @escaping @Sendable () -> Void = {})
    async throws(PluginError)
  {
    let name = socket.split(separator: "/").last ?? ""
    let directory = try ShortPath(String(socket.dropLast(name.count)))
    // Under another name, so that the socket appears with its final mode, and so that closing the
    // listener does not remove a successor's socket.
    let bound = "\(directory.alias)/.bind-\(UInt64.random(in: 0 ... .max))"
    let transport = HTTP2ServerTransport.Posix(
      address: .unixDomainSocket(path: bound), transportSecurity: .plaintext)
    let (failures, failure) = AsyncStream<String>.makeStream(bufferingPolicy: .bufferingOldest(1))
    let serving = Task { [router] in
      do { try await GRPCServer(transport: transport, router: router).serve() } catch {
        failure.yield("\(error)")
      }
      failure.finish()
      withExtendedLifetime(directory) {}
    }
    defer {
      Task {
        await Self.waitForAccepts()
        serving.cancel()
      }
    }
    var inode: ino_t?
    if (try? await transport.listeningAddress) != nil {
      inode = Self.inode(of: bound)
      defer { unlink(bound) }
      guard !Task.isCancelled else { return }
      unlink(socket)
      guard chmod(bound, 0o600) == 0, link(bound, socket) == 0 else {
        throw PluginError(
          .unavailable, "cannot serve \(socket): \(String(cString: strerror(errno)))")
      }
    }
    let cause = await withTaskCancellationHandler {
      if inode != nil { listening() }
      return await failures.first { _ in true }
    } onCancel: { [inode] in
      if Self.inode(of: socket) == inode { unlink(socket) }
    }
    if let cause { throw PluginError(.unavailable, "cannot serve \(socket): \(cause)") }
  }

  /// Waits between the removal of the socket and the end of its listener. SwiftNIO traps if a
  /// listener closes while it accepts a connection.
  ///
  /// It counts turns of the event loops, because a second can pass without one on a busy machine.
  private static func waitForAccepts() async {
    for _ in 0..<20 {
      try? await Task.sleep(for: .milliseconds(50))
      for loop in MultiThreadedEventLoopGroup.singleton.makeIterator() {
        try? await loop.submit {}.get()
      }
    }
  }

  private static func inode(of path: String) -> ino_t? {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_ino : nil
  }
}
