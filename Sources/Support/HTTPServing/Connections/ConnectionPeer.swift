import NIOCore

/// Who is at the other end of a connection: known from the handshake on, unless the certificate is still
/// being looked at. For the connection's event loop alone.
final class ConnectionPeer {
  private(set) var identity: PeerIdentity?
  let future: EventLoopFuture<PeerIdentity>

  /// - Parameter future: of the connection's event loop.
  init(_ future: EventLoopFuture<PeerIdentity>) {
    self.future = future
    let bound = NIOLoopBound(self, eventLoop: future.eventLoop)
    future.whenSuccess { bound.value.identity = $0 }
  }
}
