/// Decides which of a server's host watches get a heartbeat in each round. Pure.
public struct HeartbeatSchedule: Sendable {
  public static let roundMilliseconds: Int = 500
  /// Allows for connections whose loss the server has not noticed yet.
  static let maximumWatchesPerHost: Int = 4

  private var dueRounds: [Int: Int] = [:]
  /// Each host's watches, oldest first.
  private var watches: [String: [Int]] = [:]
  private var lastID: Int = 0

  public init() {}

  /// Returns the number of rounds between two heartbeats of a watch. They are never further apart
  /// than the health checks of a worker that polls.
  public static func stride(hosts: Int) -> Int { min(max(hosts / 75, 1), 20) }

  /// Adds a watch that is due in the next round.
  ///
  /// - Returns: Its ID, and that of the host's oldest watch if that must end.
  public mutating func add(host: String) -> (id: Int, evicted: Int?) {
    let earlier = watches[host] ?? []
    let evicted = earlier.count < Self.maximumWatchesPerHost ? nil : earlier.first
    if let evicted { remove(evicted, host: host) }
    lastID += 1
    watches[host, default: []].append(lastID)
    dueRounds[lastID] = .min
    return (lastID, evicted)
  }

  public mutating func remove(_ id: Int, host: String) {
    dueRounds[id] = nil
    watches[host]?.removeAll { $0 == id }
    if watches[host] == [] { watches[host] = nil }
  }

  /// Returns the watches that are due, and spreads them evenly over the next `stride` rounds.
  ///
  /// - Parameter round: The time in rounds. A slow server skips some.
  public mutating func takeDue(round: Int, stride: Int) -> [Int] {
    let due = dueRounds.compactMap { $0.value <= round ? $0.key : nil }
    for id in due { dueRounds[id] = round + stride - (round + id) % stride }
    return due
  }
}
