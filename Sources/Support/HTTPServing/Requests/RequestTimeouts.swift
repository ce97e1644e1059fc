import NIOCore

/// Until when the requests of one event loop may wait for something; nearly none of these times
/// comes.
///
/// To cancel a timer the event loop searches all that it has, so that with a thousand connections
/// the timers of a request would cost more than its answer. Here a request has a place in a list,
/// and the loop one timer, for whatever is due first.
final class RequestTimeouts {
  /// Where a request stands.
  struct Place {
    fileprivate var index: Int?
    fileprivate var due = NIODeadline.distantFuture

    var isSet: Bool { index != nil }
  }

  /// Clients choose when their requests are due: all are looked through at most so often.
  private static let pause = TimeAmount.milliseconds(10)

  /// The loop's requests share this as well.
  let stamps = AnswerStamps()
  let streamTimers: StreamTimers
  let turns: ResponseTurns = ResponseTurns()
  private let loop: any EventLoop
  private var nextLook = NIODeadline.uptimeNanoseconds(0)
  private var waiting: ContiguousArray<HTTPRequestHandler> = []
  private var look: (at: NIODeadline, timer: Scheduled<Void>)?

  init(_ loop: any EventLoop) {
    self.loop = loop
    streamTimers = StreamTimers(loop)
  }

  /// In place of an earlier time: after `time`, `handler.timeIsUp()` is called.
  func set(_ handler: HTTPRequestHandler, in time: TimeAmount) {
    let due = loop.now + time
    handler.timeout.due = due
    if handler.timeout.index == nil {
      handler.timeout.index = waiting.count
      waiting.append(handler)
    }
    lookAgain(at: due)
  }

  func clear(_ handler: HTTPRequestHandler) {
    guard let index = handler.timeout.index else { return }
    handler.timeout.index = nil
    let last = waiting.removeLast()
    guard last !== handler else { return }
    waiting[index] = last
    last.timeout.index = index
  }

  private func lookAgain(at due: NIODeadline) {
    let time = max(due, nextLook)
    guard time < look?.at ?? .distantFuture else { return }
    look?.timer.cancel()
    let bound = NIOLoopBound(self, eventLoop: loop)
    look = (time, loop.scheduleTask(deadline: time) { bound.value.callThoseDue() })
  }

  private func callThoseDue() {
    look = nil
    let now = loop.now
    nextLook = now + Self.pause
    let due = waiting.filter { $0.timeout.due <= now }
    for handler in due where handler.timeout.isSet && handler.timeout.due <= now {
      clear(handler)
      handler.timeIsUp()
    }
    if let next = waiting.lazy.map(\.timeout.due).min() { lookAgain(at: next) }
  }
}

/// Those of a group's loops.
struct LoopTimeouts: Sendable {
  private let all: [NIOLoopBoundBox<RequestTimeouts>]

  init(_ group: any EventLoopGroup) {
    all = group.makeIterator().map { loop in
      NIOLoopBoundBox.makeBoxSendingValue(RequestTimeouts(loop), eventLoop: loop)
    }
  }

  /// To be called on `loop`.
  func timeouts(of loop: any EventLoop) -> RequestTimeouts {
    all.first { $0.eventLoop === loop }?.value ?? RequestTimeouts(loop)
  }
}
