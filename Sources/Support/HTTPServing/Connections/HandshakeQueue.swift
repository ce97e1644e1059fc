import NIOCore

/// Orders the connections of one event loop that wait for their TLS handshake. Pure.
///
/// While the wait is short, the oldest goes first. In a longer queue the newest does, because the
/// oldest client is about to give up, and its handshake would be wasted.
struct HandshakeQueue<Connection: Equatable> {
  static var shortWait: TimeAmount { .seconds(1) }

  private let capacity: Int
  /// The oldest first.
  private var waiting: [(connection: Connection, since: NIODeadline)] = []

  init(capacity: Int) { self.capacity = capacity }

  var isEmpty: Bool { waiting.isEmpty }

  /// Returns the oldest connection if the queue is full. It must be closed.
  mutating func add(_ connection: Connection, now: NIODeadline) -> Connection? {
    waiting.append((connection, now))
    return waiting.count > capacity ? waiting.removeFirst().connection : nil
  }

  mutating func remove(_ connection: Connection) {
    waiting.removeAll { $0.connection == connection }
  }

  mutating func next(now: NIODeadline) -> Connection? {
    guard let oldest = waiting.first else { return nil }
    let isShort = now - oldest.since <= Self.shortWait
    return (isShort ? waiting.removeFirst() : waiting.removeLast()).connection
  }
}
