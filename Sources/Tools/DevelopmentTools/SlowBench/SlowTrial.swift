/// Runs one scenario on one store: requests and a Deployment under the fault, a kill of the leader,
/// and the same again on the other servers.
struct SlowTrial<Store: SlowStore>: Sendable {
  let scenario: SlowScenario
  let store: Store
  /// Creates a Deployment through a server and times its pods; nil without controllers.
  var deploy: (@Sendable (_ server: Int) async throws -> Duration)?
  private var measurement: SlowResult.Measurement = SlowResult.Measurement()

  init(_ scenario: SlowScenario, on store: Store) {
    self.scenario = scenario
    self.store = store
  }

  /// Records each error in the result. The store must be healthy and have a leader.
  mutating func run(leader: (id: Int, term: Int64)) async -> SlowResult.Measurement {
    let follower = Self.follower(of: leader.id, in: store.ids)
    if let fault = scenario.fault {
      store.network.impose(
        fault.condition(servers: store.ids, leader: leader.id, follower: follower))
    }
    // Both stores have a write in flight at most times, and so probably at the kill.
    let load = Task { [store] in
      while !Task.isCancelled {
        for id in store.ids { try? await store.write(Store.newKey(), "v", at: id) }
        try? await Task.sleep(for: .milliseconds(200))
      }
    }
    defer { load.cancel() }
    do {
      // The onset of a fault may cost an election, and with it the writes in flight.
      try await store.waitForWrites(at: [leader.id])
      await exercise(store.ids, rounds: 2)
      let current = try await store.leader(among: store.ids)
      measurement.electionsBeforeKill = current.term - leader.term
      if scenario.killsLeader { try await kill(current) }
    } catch {
      measurement.errors.append("\(error)")
    }
    measurement.errors += store.crashes
    return measurement
  }

  /// Returns the follower that a fault slows; a single server is its own.
  static func follower(of leader: Int, in ids: [Int]) -> Int {
    ids.first { $0 != leader } ?? leader
  }

  private mutating func kill(_ leader: (id: Int, term: Int64)) async throws {
    let survivors = store.ids.filter { $0 != leader.id }
    let start = ContinuousClock.now
    store.kill(leader.id)
    do {
      measurement.failover = try await store.firstWrite(at: survivors, since: start)
      await exercise(survivors, rounds: 1)
    } catch {
      measurement.errors.append("\(error)")
    }
    var terms: [Int64] = []
    for id in survivors {
      terms.append(try await waitFor("status of server \(id)") { await store.status(of: id) }.term)
    }
    measurement.electionsAfterKill = terms.max().map { $0 - leader.term }
  }

  /// Writes on each server and reads the value on the next, without retries, during a Deployment.
  private mutating func exercise(_ ids: [Int], rounds: Int) async {
    async let deployment = { [deploy] in try await deploy?(ids[0]) }()
    let value = scenario.fault == .bandwidth ? SlowFault.largeValue() : "v"
    for turn in 0..<rounds * ids.count where !Task.isCancelled {
      let (writer, reader) = (ids[turn % ids.count], ids[(turn + 1) % ids.count])
      let (key, start) = (Store.newKey(), ContinuousClock.now)
      var request = "a write on server \(writer)"
      do {
        measurement.requests += 2
        try await store.write(key, value, at: writer)
        measurement.writes.append(.now - start)
        measurement.successes += 1
        request = "a read on server \(reader)"
        guard try await store.read(key, at: reader) == value else {
          throw SlowFailure(description: "it lacks an acknowledged write")
        }
        measurement.successes += 1
      } catch {
        measurement.errors.append("\(request) failed: \(error)")
      }
    }
    do {
      if let time = try await deployment { measurement.deployments.append(time) }
    } catch {
      measurement.errors.append("a Deployment failed: \(error)")
    }
  }
}
