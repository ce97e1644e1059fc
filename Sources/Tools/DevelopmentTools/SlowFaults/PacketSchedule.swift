/// The packets in flight between servers, and their arrival times. Pure.
///
/// Times are durations since any fixed moment. Like a router, it drops what exceeds its queues.
struct PacketSchedule: Sendable {
  struct Packet: Sendable, Equatable {
    var destination: Int
    var bytes: [UInt8]
    var arrival: Duration
  }

  static let maximumPackets: Int = 16_384
  /// The longest wait of a packet for a link of limited bandwidth.
  static let maximumQueueing: Duration = .milliseconds(100)

  var condition: SlowCondition = SlowCondition()
  /// The number of packets that the condition has held back.
  private(set) var delayedCount: Int = 0
  /// Ordered by arrival, and for equal arrivals by departure.
  private var packets: [Packet] = []
  /// When each server's link has transmitted its queue.
  private var idleTimes: [Int: Duration] = [:]

  var nextArrival: Duration? { packets.first?.arrival }

  mutating func send(_ bytes: [UInt8], from source: Int, to destination: Int, at now: Duration) {
    guard packets.count < Self.maximumPackets else { return }
    var departure = now
    if let rate = condition.bitsPerSecond {
      let start = max(now, idleTimes[source] ?? now)
      guard start - now <= Self.maximumQueueing else { return }
      departure = start + .seconds(8 * bytes.count) / rate
      idleTimes[source] = departure
    }
    let roundTrip = [source, destination].compactMap { condition.roundTrips[$0] }.max() ?? .zero
    let arrival = departure + roundTrip / 2
    if arrival > now { delayedCount += 1 }
    let index = packets.lastIndex { $0.arrival <= arrival }.map { $0 + 1 } ?? 0
    packets.insert(Packet(destination: destination, bytes: bytes, arrival: arrival), at: index)
  }

  /// Removes and returns the packets that have arrived.
  mutating func takeArrived(at now: Duration) -> [Packet] {
    let arrived = Array(packets.prefix { $0.arrival <= now })
    packets.removeFirst(arrived.count)
    return arrived
  }
}
