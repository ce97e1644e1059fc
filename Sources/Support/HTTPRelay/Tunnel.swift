import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import Outbound

/// A TCP connection to a backend through a gateway that can reach it.
///
/// The client sends `POST /tunnel/ADDRESS/PORT` with an `Upgrade` header. The gateway connects,
/// responds with 101, and then relays bytes in both directions.
public struct Tunnel: Sendable {
  /// A failure to reach the gateway, or the gateway's reason for not connecting.
  public struct Failure: Error, CustomStringConvertible {
    /// The gateway and the cause.
    public var description: String
  }

  /// The first segment of a tunnel request's path.
  public static let pathPrefix: String = "tunnel"
  private static let upgrade: HTTPHeaders = ["Connection": "Upgrade", "Upgrade": "taffrail-tunnel"]

  private let host: String
  private let port: Int
  private let tls: TLSClient?

  /// Creates a tunnel through `gateway`.
  public init(through gateway: Backend) {
    (host, port, tls) = (gateway.host, gateway.port, gateway.tls)
  }

  /// Returns a socket that is connected to `backend`. The caller owns it.
  ///
  /// It is one end of a socket pair, so the backend's TLS is independent of the gateway's.
  func open(to backend: Backend, on eventLoop: any EventLoop, timeout: TimeAmount) async throws
    -> CInt
  {
    let exchange = try await request(backend, on: eventLoop, timeout: timeout)
    var ends: [CInt] = [-1, -1]
    let type = CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    do {
      guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
        throw IOError(errnoCode: errno, reason: "socketpair")
      }
      try await ClientBootstrap(group: eventLoop).channelOption(.autoRead, value: false)
        .withConnectedSocket(ends[0]).map { exchange.join($0, removing: []) }.get()
      return ends[1]
    } catch {
      if ends[1] >= 0 { close(ends[1]) }
      exchange.cancel()
      throw error
    }
  }

  private func request(_ backend: Backend, on eventLoop: any EventLoop, timeout: TimeAmount)
    async throws -> BackendExchange
  {
    let gateway = Backend(host: host, port: port, tls: tls)
    var head = HTTPRequestHead(
      version: .http1_1, method: .POST, uri: "/\(Self.pathPrefix)/\(backend.host)/\(backend.port)",
      headers: Self.upgrade)
    head.headers.add(name: "Host", value: gateway.authority)
    let cause: String
    do {
      let exchange = try await BackendExchange.begin(
        head, to: gateway, on: eventLoop, timeout: timeout)
      if exchange.isUpgraded { return exchange }
      cause = String(buffer: try await exchange.collect(limit: 4 << 10))
    } catch {
      cause = "\(error)"
    }
    let line = cause.prefix { !$0.isNewline }
    throw Failure(
      description: "tunnel to \(backend.authority) through \(gateway.authority): \(line)")
  }

  /// Serves a tunnel request: connects to `backend`, responds with 101 and starts to relay.
  ///
  /// - Parameters:
  ///   - client: An HTTP/1.1 server connection that has received the request.
  ///   - backend: The address and port to connect to.
  ///   - handlers: Returns the handlers of `client` that are not HTTP's own.
  /// - Throws: The connection error. Nothing has been written to `client` then.
  public static func accept(
    _ client: any Channel, to backend: Backend,
    removing handlers: @escaping @Sendable () -> [any RemovableChannelHandler]
  ) async throws {
    let loop = client.eventLoop
    var connector = Connector(host: backend.host, port: backend.port)
    connector.socketOptions = { $0.channelOption(.autoRead, value: false) }
    let server = try await connector.connect(on: loop) { channel, _ in channel }.get()
    loop.execute {
      client.closeFuture.whenComplete { _ in
        // The relay closes it after its last write; this covers a client that left before.
        loop.scheduleTask(in: .seconds(RelayHandler.lingerSeconds)) { server.close(promise: nil) }
      }
      guard client.isActive else { return }
      let head = HTTPResponseHead(version: .http1_1, status: .switchingProtocols, headers: upgrade)
      client.write(HTTPServerResponsePart.head(head), promise: nil)
      client.writeAndFlush(HTTPServerResponsePart.end(nil), promise: nil)
      let sides = (RelayHandler(closesAfterEnd: true), RelayHandler(closesAfterEnd: true))
      guard server.isActive,
        let first = try? RawConnection.become(client, with: sides.0, removing: handlers()),
        let second = try? RawConnection.become(server, with: sides.1, removing: [])
      else { return client.close(promise: nil) }
      let bound = NIOLoopBound(sides, eventLoop: loop)
      first.and(second).whenComplete { _ in bound.value.0.pair(with: bound.value.1) }
    }
  }
}
