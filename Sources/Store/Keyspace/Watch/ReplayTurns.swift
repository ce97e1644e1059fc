/// Limits the replays in flight of each owner, so that none can starve the others. Pure.
///
/// The server's limit on long-running requests bounds the number that wait.
struct ReplayTurns<Replay: Identifiable> {
  static var maximumInFlight: Int { 2 }

  private struct Queue {
    var inFlight: Set<Replay.ID> = []
    var waiting: [Replay] = []
  }

  private var queues: [[UInt8]: Queue] = [:]

  func hasRoom(for owner: [UInt8]) -> Bool {
    queues[owner]?.inFlight.count ?? 0 < Self.maximumInFlight
  }

  /// Returns true if the replay may start now. Otherwise `end` returns it later.
  mutating func add(_ replay: Replay, owner: [UInt8]) -> Bool {
    guard hasRoom(for: owner) else {
      queues[owner]?.waiting.append(replay)
      return false
    }
    queues[owner, default: Queue()].inFlight.insert(replay.id)
    return true
  }

  /// Removes a replay, in flight or waiting, and returns the one that starts in its place.
  mutating func end(_ id: Replay.ID, owner: [UInt8]) -> Replay? {
    guard var queue = queues.removeValue(forKey: owner) else { return nil }
    defer { queues[owner] = queue.inFlight.isEmpty ? nil : queue }
    guard queue.inFlight.remove(id) != nil else {
      queue.waiting.removeAll { $0.id == id }
      return nil
    }
    guard !queue.waiting.isEmpty else { return nil }
    let next = queue.waiting.removeFirst()
    queue.inFlight.insert(next.id)
    return next
  }
}
