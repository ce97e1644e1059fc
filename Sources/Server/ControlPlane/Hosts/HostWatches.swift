import HostEnrollment
import KubernetesClient
import KubernetesCore
import Synchronization

/// The open watches of hosts on this server.
final class HostWatches: Sendable {
  /// A heartbeat and its encoding, which the watches of one round share.
  typealias Round = (heartbeat: HostHeartbeat, line: [UInt8])

  private struct State {
    var schedule: HeartbeatSchedule = HeartbeatSchedule()
    var streams: [Int: AsyncStream<Round>.Continuation] = [:]
    var isClosed: Bool = false
  }

  /// Runs all work for heartbeats, so that busy controllers do not make the server look hung.
  let executor: DedicatedExecutor = DedicatedExecutor(label: "taffrail.hosts")
  /// Has an element after a watch has begun, and ends with `close`.
  let arrivals: AsyncStream<Void>
  private let arrival: AsyncStream<Void>.Continuation
  private let state: Mutex<State> = Mutex(State())

  init() { (arrivals, arrival) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

  var isEmpty: Bool { state.withLock { $0.streams.isEmpty } }

  /// Passes the heartbeats for one watch to `send`, until that returns false or the watch is evicted
  /// or closed. A slow client gets only the newest.
  func serve(host: String, _ send: (Round) async throws -> Bool) async rethrows {
    let (rounds, stream) = AsyncStream.makeStream(
      of: Round.self, bufferingPolicy: .bufferingNewest(1))
    let id: Int? = state.withLock { state in
      guard !state.isClosed else { return nil }
      let (id, evicted) = state.schedule.add(host: host)
      if let evicted { state.streams.removeValue(forKey: evicted)?.finish() }
      state.streams[id] = stream
      return id
    }
    guard let id else { return }
    defer {
      state.withLock { state in
        state.schedule.remove(id, host: host)
        state.streams[id] = nil
      }
    }
    arrival.yield()
    for await round in rounds {
      guard try await send(round) else { return }
    }
  }

  /// Sends a heartbeat to the watches that are due.
  func send(_ heartbeat: HostHeartbeat, round: Int) throws {
    let line = try heartbeat.line()
    let stride = heartbeat.intervalMilliseconds / HeartbeatSchedule.roundMilliseconds
    let due = state.withLock { state in
      state.schedule.takeDue(round: round, stride: stride).compactMap { state.streams[$0] }
    }
    for stream in due { stream.yield((heartbeat, line)) }
  }

  /// Ends all watches, including later ones. Call it before the API server shuts down.
  func close() {
    let streams = state.withLock { state in
      state.isClosed = true
      return exchange(&state.streams, with: [:])
    }
    for stream in streams.values { stream.finish() }
    arrival.finish()
  }

  /// Like `Tick.next`, on `executor`.
  func tick(_ interval: Duration) async -> Bool {
    let milliseconds = Int64(Tick.remaining(of: interval) / .milliseconds(1)) + 1
    return (try? await executor.sleep(milliseconds: milliseconds)) != nil
  }
}
