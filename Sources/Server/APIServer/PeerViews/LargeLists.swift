import HTTPServing
import KubernetesCore

/// Bounds the large lists of peer views that a server sends at once.
///
/// When hundreds of nodes restart, lists that share the bandwidth would all time out and begin
/// again. A few at a time finish, and leave the event loops time for heartbeats.
struct LargeLists: Sendable {
  /// The seat of one list, until this object is released.
  final class Seat: Sendable {
    private let seats: RequestQueue
    private let user: String

    fileprivate init(_ seats: RequestQueue, user: String) {
      (self.seats, self.user) = (seats, user)
    }

    deinit { seats.leave(user: user) }
  }

  static let leastBytes: Int = 1 << 20
  static let concurrency: Int = 16

  /// Has no queue, because a waiting list would keep its seat in flow control.
  private let seats: RequestQueue = RequestQueue(
    limits: FairQueues.Limits(
      places: Self.concurrency, placesOfOne: 2, waitingOfOne: 0, waiting: 0),
    waitMilliseconds: 0)

  /// Returns a seat to keep while `objects` are sent; nil if they are too small to need one.
  ///
  /// - Throws: 429 if no seat is free.
  func admit(_ objects: [PeerObject], for user: String) async throws(APIStatus) -> Seat? {
    var bytes = 0
    for object in objects {
      bytes += object.fields.count
      if bytes >= Self.leastBytes { break }
    }
    guard bytes >= Self.leastBytes else { return nil }
    guard await seats.enter(user: user) else {
      throw APIStatus(
        code: 429, reason: "TooManyRequests",
        message: "the server is sending large lists to other nodes; try again later",
        retryAfterSeconds: .random(in: 2...5))
    }
    return Seat(seats, user: user)
  }
}
