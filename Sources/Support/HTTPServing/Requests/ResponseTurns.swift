import NIOCore

/// The long responses of one event loop that have used up their time slice.
///
/// They get equal time: one whose chunks overrun the slice waits that much longer. The queue holds
/// at most one entry per open request.
final class ResponseTurns {
  enum State { case idle, writing, queued }

  static let slice: TimeAmount = .milliseconds(1)
  /// A loop reads its sockets only when no task is due.
  private static let pause: TimeAmount = .microseconds(20)

  /// Ordered by `due`, in virtual time.
  private var waiting: [(handler: HTTPRequestHandler, due: TimeAmount)] = []
  private var virtualTime: TimeAmount = .zero
  /// Whether any response is waiting for its turn.
  private(set) var isScheduled: Bool = false

  func enqueue(_ handler: HTTPRequestHandler, after used: TimeAmount, on loop: any EventLoop) {
    handler.turn = .queued
    let due = virtualTime + used
    let position = waiting.lastIndex { $0.due <= due }.map(waiting.index(after:))
    waiting.insert((handler, due), at: position ?? waiting.startIndex)
    if !isScheduled { schedule(on: loop) }
  }

  private func schedule(on loop: any EventLoop) {
    isScheduled = !waiting.isEmpty
    guard isScheduled else { return }
    loop.assumeIsolated().scheduleTask(in: Self.pause) {
      if !self.waiting.isEmpty {
        let (handler, due) = self.waiting.removeFirst()
        (self.virtualTime, handler.turn) = (due, .idle)
        handler.writeOn()
      }
      self.schedule(on: loop)
    }
  }
}
