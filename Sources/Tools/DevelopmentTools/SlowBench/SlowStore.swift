/// A cluster of Taffrail or etcd, as `SlowTrial` uses it.
protocol SlowStore: Sendable {
  var ids: [Int] { get }
  var network: TortureNetwork { get }
  var processes: [Int32] { get }
  /// One sentence for each server that has exited by itself.
  var crashes: [String] { get }

  /// Returns nil if the server does not respond.
  func status(of id: Int) async -> (isLeader: Bool, term: Int64)?
  /// Stores a key that does not exist yet, in one attempt.
  func write(_ key: String, _ value: String, at id: Int) async throws
  /// Reads linearizably, in one attempt.
  func read(_ key: String, at id: Int) async throws -> String?
  func kill(_ id: Int)
  /// Kills all servers.
  func stop()
}

struct SlowFailure: Error, CustomStringConvertible {
  /// The limit of each request and each wait, in seconds.
  static let patience: Int = 60

  var description: String
}

/// Repeats `body` until it returns a value. Throws its last error once the patience has run out.
func waitFor<Value>(_ goal: String, _ body: () async throws -> Value?) async throws -> Value {
  let deadline = ContinuousClock.now + .seconds(SlowFailure.patience)
  var cause = ""
  while ContinuousClock.now < deadline {
    do {
      if let value = try await body() { return value }
    } catch {
      cause = ": \(error)"
    }
    try await Task.sleep(for: .milliseconds(50))
  }
  throw SlowFailure(description: "no \(goal) in \(SlowFailure.patience) s\(cause)")
}

extension SlowStore {
  static func newKey() -> String { "slow-" + String(UInt64.random(in: 0 ... .max), radix: 36) }

  /// Waits until each of the servers has accepted a write.
  func waitForWrites(at servers: [Int]) async throws {
    for id in servers {
      try await waitFor("write on server \(id)") { try await write(Self.newKey(), "v", at: id) }
    }
  }

  /// Waits until one of `candidates` leads in the highest term that any of them reports.
  func leader(among candidates: [Int]) async throws -> (id: Int, term: Int64) {
    try await waitFor("leader among the servers \(candidates)") {
      var (leader, highest): ((id: Int, term: Int64)?, Int64) = (nil, 0)
      for id in candidates {
        guard let (isLeader, term) = await status(of: id) else { continue }
        if isLeader, term >= highest { leader = (id, term) }
        highest = max(highest, term)
      }
      return leader?.term == highest ? leader : nil
    }
  }

  /// Returns the time from `start` until one of the servers acknowledges a new write.
  ///
  /// Each server gets a write every 100 ms, whether or not the earlier ones have returned. One that
  /// was forwarded to the dead leader would otherwise measure a request timeout.
  func firstWrite(at servers: [Int], since start: ContinuousClock.Instant) async throws -> Duration
  {
    let (ends, continuation) = AsyncStream.makeStream(
      of: ContinuousClock.Instant.self, bufferingPolicy: .bufferingOldest(1))
    // Unstructured, so that the result does not wait for the other writes.
    let writing = Task {
      await withDiscardingTaskGroup { group in
        while !Task.isCancelled, ContinuousClock.now - start < .seconds(SlowFailure.patience) {
          for id in servers {
            group.addTask {
              guard (try? await write(Self.newKey(), "v", at: id)) != nil else { return }
              continuation.yield(.now)
            }
          }
          try? await Task.sleep(for: .milliseconds(100))
        }
        continuation.finish()
        group.cancelAll()
      }
    }
    defer { writing.cancel() }
    for await end in ends { return end - start }
    try Task.checkCancellation()
    throw SlowFailure(description: "no write in \(SlowFailure.patience) s without the leader")
  }
}
