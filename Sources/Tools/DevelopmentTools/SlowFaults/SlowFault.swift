/// A lasting slowness of disks or links, as `bench slow` and `torture --slow` impose it.
enum SlowFault: String, CaseIterable, Sendable {
  case syncAll = "sync-all"
  case syncLeader = "sync-leader"
  case syncFollower = "sync-follower"
  case delayAll = "delay-all"
  case delayFollower = "delay-follower"
  case bandwidth

  /// The worst supported conditions.
  static let syncTime: Duration = .seconds(2)
  static let roundTrip: Duration = .seconds(1)
  static let bitsPerSecond: Int = 5_000_000

  /// Returns a value of 0.9 MB that LZ4 does not compress, to fill a narrow link.
  static func largeValue() -> String {
    let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    let bytes = (0..<90_000).flatMap { _ in
      let bits = UInt64.random(in: 0 ... .max)
      return (0..<10).map { letters[Int(bits >> (6 * $0) & 63)] }
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// - Parameter divisor: Shortens the sync time and the round trip.
  func condition(servers: [Int], leader: Int, follower: Int, divisor: Int = 1) -> SlowCondition {
    func each(_ ids: [Int], _ time: Duration) -> [Int: Duration] {
      Dictionary(uniqueKeysWithValues: ids.map { ($0, time / divisor) })
    }
    return switch self {
    case .syncAll: SlowCondition(syncTimes: each(servers, Self.syncTime))
    case .syncLeader: SlowCondition(syncTimes: each([leader], Self.syncTime))
    case .syncFollower: SlowCondition(syncTimes: each([follower], Self.syncTime))
    case .delayAll: SlowCondition(roundTrips: each(servers, Self.roundTrip))
    case .delayFollower: SlowCondition(roundTrips: each([follower], Self.roundTrip))
    case .bandwidth: SlowCondition(bitsPerSecond: Self.bitsPerSecond)
    }
  }
}

/// The state of the servers' disks and links. The default is healthy.
struct SlowCondition: Sendable, Equatable {
  /// The time added to each sync, by server.
  var syncTimes: [Int: Duration] = [:]
  /// By server. A link has the longer round trip of its two ends.
  var roundTrips: [Int: Duration] = [:]
  /// The rate at which each server sends to all its peers together; nil is unlimited.
  var bitsPerSecond: Int?
}
