import Keyspace
import NIOCore
import Synchronization

/// Sends a view to the watches of all nodes, in turn and at a bounded rate.
///
/// A watch gets the latest version of each object that changed since its last turn. When changes
/// outpace the rate or a client, versions are skipped instead of queued.
struct PeerBroadcast {
  private final class Position: Sendable {
    let revision: Atomic<Revision> = Atomic(0)

    var value: Revision { revision.load(ordering: .sequentiallyConsistent) }

    func advance(to new: Revision) { revision.max(new, ordering: .sequentiallyConsistent) }
  }

  private struct Watch {
    var output: any PeerWatchOutput
    var sent: Position = Position()
  }

  private struct Tally {
    /// The number of watches served, by event loop.
    var served: [ObjectIdentifier?: Int] = [:]
    var paused: Duration = .zero
    /// Whether a watch had more changes than fit in its turn.
    var hasBacklog: Bool = false
  }

  static let bytesPerSecond: Int = 64 << 20
  /// The charge for a write besides its bytes: a frame, a TLS record and a system call.
  static let bytesPerWrite: Int = 8 << 10
  static let bytesPerTurn: Int = 64 << 10
  static let bytesPerStep: Int = 512 << 10
  private static let blockedPause: Duration = .milliseconds(20)
  /// A step's time includes its wait for the event loops, which must not stall the broadcast.
  static let longestYield: Duration = .milliseconds(250)

  private var watches: [ObjectIdentifier: Watch] = [:]
  /// The watches whose turn is still to come in this round.
  private var round: [ObjectIdentifier] = []
  private var tally: Tally = Tally()
  private let lastChange: Position = Position()
  /// The event loops that the last step gave work.
  private(set) var busyLoops: [any EventLoop] = []

  var isEmpty: Bool { watches.isEmpty }

  /// Returns the changes that are still to be sent or skipped, summed over the watches.
  func pendingChanges(_ cache: PeerCache) -> Int {
    watches.values.reduce(0) { $0 + (cache.changes(after: $1.sent.value)?.count ?? 0) }
  }

  /// Adds a watch that has all changes through `revision`.
  mutating func add(_ output: any PeerWatchOutput, after revision: Revision, inbox: EventInbox)
    -> PeerFeed.Progress
  {
    let watch = Watch(output: output)
    watch.sent.advance(to: revision)
    watches[ObjectIdentifier(output)] = watch
    return { [sent = watch.sent, lastChange] in
      // In this order, `lastChange` covers every change through `processed`.
      let processed = inbox.processedRevision
      let (last, sent) = (lastChange.value, sent.value)
      return sent >= last ? max(sent, processed) : sent
    }
  }

  mutating func remove(_ output: any PeerWatchOutput) { watches[ObjectIdentifier(output)] = nil }

  func finishAll() {
    for watch in watches.values { watch.output.finish() }
  }

  /// Records a change of the cache. Call it before the inbox reports that revision.
  func changed(at revision: Revision) { lastChange.advance(to: revision) }

  /// Gives the next watches their turn.
  ///
  /// - Returns: The pause before the next step; nil if all watches are current.
  mutating func step(_ cache: PeerCache) -> Duration? {
    let last = lastChange.value
    if round.isEmpty { round = watches.filter { $0.value.sent.value < last }.map(\.key) }
    busyLoops = []
    guard !round.isEmpty else { return nil }
    var spent = 0
    // Watches that had their last turn together are at the same revision, and share an encoding.
    var encoded: [Revision: (bytes: ByteBuffer, through: Revision)] = [:]
    while spent < Self.bytesPerStep, let id = round.popLast() {
      guard let watch = watches[id], watch.output.isWritable else { continue }
      let sent = watch.sent.value
      guard let events = encoded[sent] ?? cache.events(after: sent, limit: Self.bytesPerTurn) else {
        // The client resumes, gets 410 and relists.
        watches.removeValue(forKey: id)?.output.finish()
        continue
      }
      encoded[sent] = events
      if events.bytes.readableBytes > 0 { watch.output.send(events.bytes) }
      if let loop = watch.output.eventLoop, !busyLoops.contains(where: { $0 === loop }) {
        busyLoops.append(loop)
      }
      tally.served[watch.output.eventLoop.map { ObjectIdentifier($0) }, default: 0] += 1
      if events.through < last { tally.hasBacklog = true }
      watch.sent.advance(to: events.through)
      spent += events.bytes.readableBytes + Self.bytesPerWrite
    }
    let pause = spent == 0 ? Self.blockedPause : .seconds(spent) / Self.bytesPerSecond
    guard round.isEmpty else {
      tally.paused += pause
      return pause
    }
    let ended = exchange(&tally, with: Tally())
    let length = FanOutPace.round(serving: ended.served.values.max() ?? 0)
    return ended.hasBacklog ? pause : max(pause, length - ended.paused)
  }
}
