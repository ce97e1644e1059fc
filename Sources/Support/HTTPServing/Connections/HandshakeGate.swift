import NIOCore
import Synchronization

/// The outcomes of the TLS handshakes that clients have begun with one listener.
package final class HandshakeCounts: Sendable {
  package struct Values: Sendable, Hashable {
    package var served: Int = 0
    /// Closed before their turn, by the client or by the handshake's deadline.
    package var abandoned: Int = 0
    /// Closed because the queue was full.
    package var overflowed: Int = 0
  }

  fileprivate let state: Mutex<Values> = Mutex(Values())

  package init() {}

  package var values: Values { state.withLock { $0 } }
}

/// Starts the TLS handshakes of one event loop a few at a time, between its passes over the
/// established connections. Confined to that loop.
///
/// A connection whose client has left by then costs no cryptography.
final class HandshakeGate {
  /// Holds back the ClientHello of one connection. It precedes the TLS handler.
  final class Turn: ChannelInboundHandler, RemovableChannelHandler, Equatable {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// Far more than a ClientHello.
    private static let maximumBytes: Int = 32 << 10

    private let gate: HandshakeGate
    private var context: ChannelHandlerContext?
    /// Nil unless the connection is in the queue.
    private var held: ByteBuffer?

    init(_ gate: HandshakeGate) { self.gate = gate }

    static func == (left: Turn, right: Turn) -> Bool { left === right }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let isWaiting = held != nil
      held.setOrWriteImmutableBuffer(unwrapInboundIn(data))
      if !isWaiting { gate.add(self) }
      if held?.readableBytes ?? 0 > Self.maximumBytes { context.close(promise: nil) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {}

    func channelInactive(context: ChannelHandlerContext) {
      if held.take() != nil { gate.abandon(self) }
      context.fireChannelInactive()
    }

    fileprivate func start() {
      guard let context, let bytes = held.take() else { return }
      context.fireChannelRead(wrapInboundOut(bytes))
      context.fireChannelReadComplete()
      context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    fileprivate func shed() {
      held = nil
      context?.close(promise: nil)
    }
  }

  static let handshakesPerPass: Int = 32
  /// A loop reads its sockets only when no task is due.
  private static let pause: TimeAmount = .microseconds(50)

  private let loop: any EventLoop
  private let counts: HandshakeCounts
  private var queue: HandshakeQueue<Turn>
  private var isScheduled: Bool = false

  init(on loop: any EventLoop, capacity: Int, counts: HandshakeCounts) {
    (self.loop, self.counts) = (loop, counts)
    queue = HandshakeQueue(capacity: capacity)
  }

  private func add(_ turn: Turn) {
    if let oldest = queue.add(turn, now: loop.now) {
      counts.state.withLock { $0.overflowed += 1 }
      oldest.shed()
    }
    guard !exchange(&isScheduled, with: true) else { return }
    // By then the loop has also read the end of a connection that is already closed.
    loop.assumeIsolated().execute { self.run() }
  }

  private func abandon(_ turn: Turn) {
    queue.remove(turn)
    counts.state.withLock { $0.abandoned += 1 }
  }

  private func run() {
    for _ in 0..<Self.handshakesPerPass {
      guard let turn = queue.next(now: loop.now) else { break }
      counts.state.withLock { $0.served += 1 }
      turn.start()
    }
    isScheduled = !queue.isEmpty
    if isScheduled { loop.assumeIsolated().scheduleTask(in: Self.pause) { self.run() } }
  }
}

/// One `HandshakeGate` for each event loop of a listener.
struct HandshakeGates: Sendable {
  private let gates: [ObjectIdentifier: NIOLoopBoundBox<HandshakeGate?>]
  private let capacity: Int
  private let counts: HandshakeCounts

  init(_ group: any EventLoopGroup, capacity: Int, counts: HandshakeCounts) {
    (self.capacity, self.counts) = (capacity, counts)
    gates = Dictionary(
      uniqueKeysWithValues: group.makeIterator().map {
        (ObjectIdentifier($0), NIOLoopBoundBox<HandshakeGate?>.makeEmptyBox(eventLoop: $0))
      })
  }

  /// Returns the handler for a new connection. Call it on `loop`.
  func turn(on loop: any EventLoop) -> HandshakeGate.Turn {
    let box = gates[ObjectIdentifier(loop)]
    let gate = box?.value ?? HandshakeGate(on: loop, capacity: capacity, counts: counts)
    box?.value = gate
    return HandshakeGate.Turn(gate)
  }
}
