import Keyspace
import Synchronization

/// Decrypts the events of one watch, and ends the watch at the first one it cannot decrypt.
final class DecryptingSink: WatchSink {
  private let store: EncryptingStore
  private let sink: any WatchSink
  private let hasEnded: Atomic<Bool> = Atomic(false)

  init(store: EncryptingStore, sink: any WatchSink) {
    self.store = store
    self.sink = sink
  }

  /// Secrets are only partitioned by parts of their keys, which are not encrypted.
  var partition: WatchPartition? { sink.partition }
  var replayPolicy: ReplayPolicy { sink.replayPolicy }

  func whenReady(_ resume: @escaping @Sendable () -> Void) { sink.whenReady(resume) }

  func receive(_ events: [Event], upTo revision: Revision) {
    guard !hasEnded.load(ordering: .relaxed) else { return }
    var decrypted: [Event] = []
    decrypted.reserveCapacity(events.count)
    for event in events {
      do { decrypted.append(try store.decrypt(event)) } catch {
        return end(
          error.cause == .erased
            ? .compacted(oldest: event.revision)
            : .unavailable("\(event.key) cannot be read: \(error.message)"))
      }
    }
    sink.receive(decrypted, upTo: revision)
  }

  func end(_ error: StoreError) {
    if !hasEnded.exchange(true, ordering: .relaxed) { sink.end(error) }
  }
}

/// Recently decrypted events, so that an event is decrypted once for all of its watchers.
final class DecryptedEvents: Sendable {
  private struct State {
    /// Holds the original event too, so that its identifier is not reused.
    var events: [ObjectIdentifier: (original: Event, decrypted: Event)] = [:]
    var bytes: Int = 0
  }

  private static let maximumEvents: Int = 1_024
  private static let maximumBytes: Int = 4 << 20

  private let state: Mutex<State> = Mutex(State())

  subscript(original: Event) -> Event? {
    state.withLock { $0.events[ObjectIdentifier(original)]?.decrypted }
  }

  func insert(_ decrypted: Event, for original: Event) {
    state.withLock { state in
      if state.events.count >= Self.maximumEvents || state.bytes >= Self.maximumBytes {
        state = State()
      }
      state.events[ObjectIdentifier(original)] = (original, decrypted)
      state.bytes += decrypted.value.count + (decrypted.previous?.value.count ?? 0)
    }
  }

  func removeAll() { state.withLock { $0 = State() } }
}
