import NIOCore
import NIOHTTP1
import Synchronization

/// The body of an answer that is written piece by piece from any thread, e.g. a watch.
///
/// Pieces go out in the order of the calls. What the client has not taken yet is bounded: a write
/// past `maximumPendingBytes` closes the stream instead of growing memory without end.
package final class ResponseStream: Sendable {
  private struct State {
    var pending: [ByteBuffer] = []
    /// Handed in and not yet taken by the channel, in bytes.
    var pendingBytes = 0
    /// Also while the answer's head is not written yet: `open` begins with what waits.
    var isDrainScheduled = true
    var isFinishing = false
    var isClosed = false
    /// Whether the connection is to end without a proper end of the body.
    var isAborted = false
    /// Where the body goes, once its head does.
    var transport: NIOLoopBound<any RequestTransport>?
    var onClose: [@Sendable () -> Void] = []
    var onTaken: [@Sendable () -> Void] = []
    var timers: [UInt64: StreamTimers.Timer] = [:]
    var timerCount: UInt64 = 0
  }

  /// What `waitUntilTaken` leaves for the client to take.
  private static let takenBytes = 256 * 1024

  private let state = Mutex(State())
  package let eventLoop: any EventLoop
  private let timers: StreamTimers
  let maximumPendingBytes: Int
  /// Whether the connection ends with the body.
  private let closesAfterEnd: Bool

  init(
    eventLoop: any EventLoop, timers: StreamTimers, maximumPendingBytes: Int,
    closesAfterEnd: Bool = false
  ) {
    self.timers = timers
    self.eventLoop = eventLoop
    self.closesAfterEnd = closesAfterEnd
    self.maximumPendingBytes = maximumPendingBytes
  }

  package var isClosed: Bool { state.withLock { $0.isClosed } }

  /// Queues bytes; false where the stream is closed, or gets closed for being too slow.
  ///
  /// - Parameter sharesFlush: Lets the streams of one connection that write in the same task of its
  ///   event loop share a system call.
  @discardableResult
  package func write(_ buffer: ByteBuffer, sharesFlush: Bool = false) -> Bool {
    enum Next { case drain, wait, refuse, tooSlow }
    let next: Next = state.withLock { state in
      if state.isClosed || state.isFinishing { return .refuse }
      if state.pendingBytes > 0,
        state.pendingBytes + buffer.readableBytes > maximumPendingBytes
      {
        return .tooSlow
      }
      state.pending.append(buffer)
      state.pendingBytes += buffer.readableBytes
      if state.isDrainScheduled { return .wait }
      state.isDrainScheduled = true
      return .drain
    }
    switch next {
    case .drain: scheduleDrain(sharesFlush: sharesFlush)
    case .wait: break
    case .refuse: return false
    case .tooSlow:
      abort()
      return false
    }
    return true
  }

  @discardableResult
  package func write(_ bytes: [UInt8]) -> Bool { write(ByteBuffer(bytes: bytes)) }

  /// Ends the body after what was written so far.
  package func finish() {
    let schedule = state.withLock { state in
      guard !state.isClosed, !state.isFinishing else { return false }
      state.isFinishing = true
      if state.isDrainScheduled { return false }
      state.isDrainScheduled = true
      return true
    }
    if schedule { scheduleDrain() }
  }

  /// The head is about to be written. On the event loop.
  func attach(_ transport: any RequestTransport) {
    let isAborted = state.withLock { state in
      state.transport = NIOLoopBound(transport, eventLoop: eventLoop)
      return state.isAborted
    }
    if isAborted { transport.close() }
  }

  /// The head is written: the body may follow. On the event loop.
  func open() { drain() }

  private func scheduleDrain(sharesFlush: Bool = false) {
    if eventLoop.inEventLoop {
      drain(sharesFlush: sharesFlush)
    } else {
      eventLoop.execute { self.drain() }
    }
  }

  /// Closes the connection (or the HTTP/2 stream) without a proper end.
  package func abort() {
    let transport = state.withLock { state in
      state.isAborted = true
      return state.transport
    }
    if let transport {
      if eventLoop.inEventLoop {
        transport.value.close()
      } else {
        eventLoop.execute { transport.value.close() }
      }
    }
    closed()
  }

  /// Runs once the stream ends, for whichever reason; at once where it already has.
  package func onClose(_ action: @escaping @Sendable () -> Void) {
    let runNow = state.withLock { state in
      if state.isClosed { return true }
      state.onClose.append(action)
      return false
    }
    if runNow { action() }
  }

  /// Calls `action` on the event loop up to 100 ms after `deadline`, unless the stream has ended.
  package func schedule(at deadline: NIODeadline, _ action: @escaping @Sendable () -> Void) {
    state.withLock { state in
      guard !state.isClosed else { return }
      state.timerCount += 1
      let number = state.timerCount
      state.timers[number] = timers.add(at: deadline) {
        if self.state.withLock({ $0.timers.removeValue(forKey: number) }) != nil { action() }
      }
    }
  }

  /// The channel is gone or the body has ended.
  func closed() {
    let (actions, waiters) = state.withLock { state in
      state.isClosed = true
      state.transport = nil
      state.pending = []
      let actions = state.onClose
      let waiters = state.onTaken
      state.onClose = []
      state.onTaken = []
      return (actions, waiters)
    }
    for timer in state.withLock({ exchange(&$0.timers, with: [:]) }).values { timers.cancel(timer) }
    for action in actions { action() }
    for waiter in waiters { waiter() }
  }

  /// Suspends until the stream has ended.
  package func waitUntilClosed() async {
    await withCheckedContinuation { continuation in onClose { continuation.resume() } }
  }

  /// Suspends until the client has taken most of what was written, or the stream has ended.
  package func waitUntilTaken() async {
    await withCheckedContinuation { continuation in
      if !callWhenTaken({ continuation.resume() }) { continuation.resume() }
    }
  }

  /// Calls `action` when the client has taken most of what was written, or the stream has ended.
  ///
  /// - Returns: false, and never calls, where that is so already.
  package func callWhenTaken(_ action: @escaping @Sendable () -> Void) -> Bool {
    state.withLock { state in
      if state.isClosed || state.pendingBytes <= Self.takenBytes { return false }
      state.onTaken.append(action)
      return true
    }
  }

  private func taken(_ bytes: Int) {
    let waiters = state.withLock { state in
      state.pendingBytes -= bytes
      guard state.pendingBytes <= Self.takenBytes else {
        return [@Sendable () -> Void]()
      }
      let waiters = state.onTaken
      state.onTaken = []
      return waiters
    }
    for waiter in waiters { waiter() }
  }

  private func drain(sharesFlush: Bool = false) {
    let (buffers, isEnd, transport) = state.withLock { state in
      let buffers = state.pending
      state.pending = []
      state.isDrainScheduled = false
      return (buffers, state.isFinishing && !state.isClosed, state.transport?.value)
    }
    guard let transport else { return }
    var bytes = 0
    for (position, buffer) in buffers.enumerated() {
      bytes += buffer.readableBytes
      let part = HTTPServerResponsePart.body(.byteBuffer(buffer))
      if position == buffers.count - 1 {
        let written = bytes
        let promise = eventLoop.makePromise(of: Void.self)
        promise.futureResult.whenComplete { _ in self.taken(written) }
        transport.write(part, promise: promise)
      } else {
        transport.write(part, promise: nil)
      }
    }
    guard isEnd else { return sharesFlush ? transport.flushLater() : transport.flush() }
    // Before the end is written, which may bring in the connection's next request.
    closed()
    guard closesAfterEnd else {
      transport.write(.end(nil), promise: nil)
      return transport.flush()
    }
    let written = eventLoop.makePromise(of: Void.self)
    let bound = NIOLoopBound(transport, eventLoop: eventLoop)
    written.futureResult.whenComplete { _ in bound.value.closeOutput() }
    transport.write(.end(nil), promise: written)
    transport.flush()
  }
}
