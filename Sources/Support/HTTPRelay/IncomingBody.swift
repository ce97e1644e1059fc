import NIOCore

/// A piece of a message's body.
public enum BodyPart: Sendable {
  case bytes(ByteBuffer)
  /// All has come.
  case end
  /// Nothing more comes, and something is missing.
  case broken
}

/// The body of a request as it comes in, for whoever passes it on.
///
/// Everything happens on the event loop of the request's connection. That reads on only while what
/// comes is taken, so at most a read's worth waits here.
public final class IncomingBody: Sendable {
  private struct State {
    var early: [BodyPart] = []
    var taker: ((BodyPart) -> Void)?
    var isHeld = true
    var isComplete = false
    var resume: (() -> Void)?
  }

  public let eventLoop: any EventLoop
  private let state: NIOLoopBoundBox<State>

  /// - Parameter resume: called when the connection may read on.
  public init(eventLoop: any EventLoop, resume: @escaping () -> Void) {
    self.eventLoop = eventLoop
    state = NIOLoopBoundBox(State(resume: resume), eventLoop: eventLoop)
  }

  // MARK: The connection's side

  /// Whether the connection has to wait with reading.
  public var isHeld: Bool { state.value.isHeld && !state.value.isComplete }
  /// Whether the body has come to its end.
  public var isComplete: Bool { state.value.isComplete }

  public func receive(_ part: BodyPart) {
    switch part {
    case .bytes: break
    case .end, .broken:
      state.value.isComplete = true
      // What comes next is another request's.
      let resume = state.value.resume
      state.value.resume = nil
      resume?()
    }
    guard let taker = state.value.taker else {
      state.value.early.append(part)
      return
    }
    taker(part)
    if state.value.isComplete { state.value.taker = nil }
  }

  // MARK: The taker's side

  /// Hands over what came and what comes, in order.
  func take(_ taker: @escaping (BodyPart) -> Void) {
    let early = state.value.early
    state.value.early = []
    state.value.isHeld = false
    state.value.taker = state.value.isComplete ? nil : taker
    for part in early { taker(part) }
    if !state.value.isHeld { state.value.resume?() }
  }

  /// The taker can't take more for now.
  func hold() { state.value.isHeld = true }

  func release() {
    state.value.isHeld = false
    state.value.resume?()
  }

  /// What comes from now on is nobody's.
  public func discard() {
    state.value.early = []
    state.value.taker = state.value.isComplete ? nil : { _ in }
    release()
  }
}
