import Keyspace
import Synchronization

/// Reads a bounded run of a store's events through a short watch.
final class EventReader: WatchSink {
  struct Run: Sendable {
    var events: [Event] = []
    /// The run has every event up to this revision.
    var revision: Revision
  }

  private struct State {
    var run: Run
    var bytes: Int = 0
    var isDone: Bool = false
    var error: StoreError?
  }

  private let target: Revision
  private let maximumBytes: Int
  private let state: Mutex<State>
  private let done: AsyncStream<Void>.Continuation

  private init(
    after revision: Revision, target: Revision, maximumBytes: Int,
    done: AsyncStream<Void>.Continuation
  ) {
    self.target = target
    self.maximumBytes = maximumBytes
    self.done = done
    state = Mutex(State(run: Run(revision: revision)))
  }

  /// Returns the events after `revision`, up to at least `target` or to the end of the transaction
  /// that reaches `maximumBytes`.
  static func read(
    _ store: any EventStore, after revision: Revision, target: Revision, maximumBytes: Int
  ) async throws -> Run {
    guard revision < target else { return Run(revision: revision) }
    let (end, done) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let reader = EventReader(
      after: revision, target: target, maximumBytes: maximumBytes, done: done)
    let watch = try store.watch(prefix: Key(""), after: revision, sink: reader)
    defer { watch.cancel() }
    for await _ in end {}
    try Task.checkCancellation()
    return try reader.state.withLock { state in
      if let error = state.error { throw error }
      return state.run
    }
  }

  func receive(_ events: [Event], upTo revision: Revision) {
    update { state in
      for event in events {
        if state.bytes >= maximumBytes, event.revision != state.run.revision { return true }
        state.run.events.append(event)
        state.run.revision = event.revision
        state.bytes += event.key.bytes.count + event.value.count
      }
      state.run.revision = max(state.run.revision, revision)
      return state.run.revision >= target || state.bytes >= maximumBytes
    }
  }

  func end(_ error: StoreError) {
    update { state in
      state.error = error
      return true
    }
  }

  /// - Parameter body: Returns whether the run is complete.
  private func update(_ body: (inout State) -> Bool) {
    let isDone = state.withLock { state in
      if !state.isDone { state.isDone = body(&state) }
      return state.isDone
    }
    if isDone { done.finish() }
  }
}
