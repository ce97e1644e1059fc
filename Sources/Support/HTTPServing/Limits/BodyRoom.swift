import NIOCore

/// Bounds the bodies that clients of one event loop are about to send, or that wait for their answers.
///
/// A body that comes with its request's head has nothing to do with this. Of the others short ones may come, up
/// to a sum, as their clients need not ask for more than everybody may send. For a long one it is looked at who
/// sends it and whether he may; then it waits for a place, and has it until it is answered.
final class BodyRoom {
  /// What a request has here.
  enum Place {
    case short(bytes: Int)
    case waiting(user: String, id: Int)
    case long(user: String)
  }

  private let eventLoop: any EventLoop
  private let maximumShortBytes: Int
  private var shortBytes = 0
  private var queues: FairQueues
  private var waiting: [Int: HTTPRequestHandler] = [:]
  private var lastID = 0

  /// - Parameter share: into how many rooms the server's is divided.
  init(_ eventLoop: any EventLoop, limits: HTTPLimits, share: Int) {
    self.eventLoop = eventLoop
    maximumShortBytes = limits.maximumShortBodyBytes / share
    queues = FairQueues(
      limits: .init(
        // Two at least, so that one user cannot take all those of a loop.
        places: max(
          (limits.maximumLongBodies + share - 1) / share, min(2, limits.maximumLongBodies / 2)),
        // Of one connection all may wait.
        waitingOfOne: limits.maximumStreams, waiting: limits.maximumStreams))
  }

  /// - Returns: nil for a body that is long, or one of too many.
  func takeShort(_ bytes: Int) -> Place? {
    guard bytes <= HTTP2Window.initialBytes, shortBytes + bytes <= maximumShortBytes else {
      return nil
    }
    shortBytes += bytes
    return .short(bytes: bytes)
  }

  /// Tells the request, now or later, that its body may come or that it is refused.
  func enter(_ request: HTTPRequestHandler, user: String) {
    lastID += 1
    let decision = queues.arrive(user: user, id: lastID)
    switch decision {
    case .start:
      request.place = .long(user: user)
      return request.takeBody()
    case .refuse: return request.refuseBody()
    case .wait, .waitInsteadOf: break
    }
    request.place = .waiting(user: user, id: lastID)
    waiting[lastID] = request
    // Last, as to write may end a connection, and with it this request, which has to give up its place then.
    if case .waitInsteadOf(let other) = decision { waiting[other]?.refuseBody() }
  }

  func leave(_ place: Place) {
    switch place {
    case .short(let bytes): shortBytes -= bytes
    case .waiting(let user, let id):
      waiting[id] = nil
      _ = queues.leave(user: user, id: id)
    case .long(let user):
      for id in queues.end(user: user) {
        guard let next = waiting.removeValue(forKey: id), case .waiting(let user, _) = next.place
        else { continue }
        next.place = .long(user: user)
        // One that is complete already has a time for its answer.
        if case .receiving = next.state { next.closeAfter(seconds: next.limits.bodySeconds) }
        // Not from here: one whose client has gone would let in the next, and so on.
        let bound = NIOLoopBound(next, eventLoop: eventLoop)
        eventLoop.execute { bound.value.takeBody() }
      }
    }
  }
}

/// Those of a group's loops.
struct BodyRooms: Sendable {
  private let all: [NIOLoopBoundBox<BodyRoom>]

  init(_ loops: [any EventLoop], limits: HTTPLimits) {
    all = loops.map { loop in
      NIOLoopBoundBox.makeBoxSendingValue(
        BodyRoom(loop, limits: limits, share: loops.count), eventLoop: loop)
    }
  }

  /// To be called on `loop`, which is one of the group's.
  func room(of loop: any EventLoop) -> BodyRoom {
    guard let room = all.first(where: { $0.eventLoop === loop }) else {
      preconditionFailure("the connection belongs to another event loop group")
    }
    return room.value
  }
}
