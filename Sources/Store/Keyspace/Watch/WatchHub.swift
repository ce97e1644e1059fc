/// Publishes what is applied: to readers the new state, to watches their events.
///
/// A watch is served by one thread at a time: by a thread that reads history as long as it
/// begins before what memory holds, then by the apply thread. So no lock is held while a sink is
/// called, and events come in order.
///
/// A state that is published shares the tree's nodes, so the next change of each has to copy it. Where
/// nobody has read for a while, the apply thread takes the state back before it changes it, and a
/// reader who comes just then waits until the next one is published.
///
/// `@unchecked Sendable`: every access to the variables, those of the watches included, is under
/// the monitor's lock.
package final class WatchHub: @unchecked Sendable {
  /// One watch. Cancelling may let a delivery that is under way come through.
  package final class Watch: WatchHandle, @unchecked Sendable {
    package let prefix: Key
    package let sink: any WatchSink
    fileprivate let partition: WatchPartition?
    fileprivate let policy: ReplayPolicy
    fileprivate weak var hub: WatchHub?
    /// Events from the window that the apply thread hands over before anything live.
    fileprivate var backlog: [Event] = []
    fileprivate var isCancelled = false
    /// Whether the watch is live and has received its backlog.
    fileprivate var isCaughtUp: Bool = false

    fileprivate init(prefix: Key, sink: any WatchSink, hub: WatchHub) {
      self.prefix = prefix
      self.sink = sink
      self.hub = hub
      partition = sink.partition
      policy = sink.replayPolicy
    }

    package func cancel() { hub?.remove(self) }

    package var deliveredRevision: Revision { hub?.deliveredRevision(of: self) ?? 0 }
  }

  /// A watch that begins before what memory holds.
  package struct Replay: Sendable, Identifiable {
    package var watch: Watch
    package var after: Revision
    package var id: ObjectIdentifier { ObjectIdentifier(watch) }

    package init(watch: Watch, after: Revision) {
      self.watch = watch
      self.after = after
    }
  }

  private struct Delivery {
    var watch: Watch
    var events: [Event]
    var upTo: Revision
    var isBacklog: Bool = false
  }

  private let monitor = Monitor()
  private var window: EventWindow
  /// `nil` while the apply thread changes it and nobody has read lately.
  private var snapshot: KeyspaceSnapshot?
  /// Of the state that was published last.
  private var revision: Revision
  /// Whether somebody has read `snapshot`, and may come back for its next page.
  private var wasRead = false
  /// How many states were published, one after the other, that nobody read.
  private var unread = 0
  /// After so many nobody is expected to read the next one either.
  package static let unreadStates = 16
  private var waitingReaders = 0
  /// What was read lately, oldest first.
  private var recents: [KeyspaceSnapshot] = []
  private static let maximumRecents = 512
  /// Heartbeats fill the window in proportion to the number of nodes, as their watches grow. At this
  /// rate it keeps the 30 seconds between two bookmarks, so those watches resume from memory.
  private static let windowBytesPerWatch: Int = 2 << 10
  private static let maximumExtraWindowBytes: Int = 56 << 20
  /// Live watches by prefix, so that each event is compared once with each prefix.
  private var live: [Key: [ObjectIdentifier: Watch]] = [:]
  private var partitioned: PartitionedWatches = PartitionedWatches()
  /// The revision through which all deliveries have returned.
  private var delivered: Revision = 0
  private var backlogged: [Watch] = []
  /// Watches that still read history.
  private var replaying: [ObjectIdentifier: Watch] = [:]
  private var turns: ReplayTurns<Replay> = ReplayTurns()
  private var stopped: StoreError?
  /// What is before it was ordered to be forgotten, also where memory still has it.
  private var floor: Revision = 0
  /// Wakes the apply thread for backlogs.
  private let wake: @Sendable () -> Void
  /// Begins to read history for a watch.
  private let replay: @Sendable (Replay) -> Void

  package init(
    snapshot: KeyspaceSnapshot, window: EventWindow, wake: @escaping @Sendable () -> Void,
    replay: @escaping @Sendable (Replay) -> Void
  ) {
    self.snapshot = snapshot
    revision = snapshot.revision
    self.window = window
    self.wake = wake
    self.replay = replay
  }

  package var current: KeyspaceSnapshot {
    monitor.withLock { read() }
  }

  /// Of the state that was published last, also while the next one is made.
  package var publishedRevision: Revision { monitor.withLock { revision } }

  /// Only within the lock; waits for a state that is about to be published.
  private func read() -> KeyspaceSnapshot {
    while true {
      if let snapshot {
        wasRead = true
        unread = 0
        return snapshot
      }
      waitingReaders += 1
      monitor.wait()
      waitingReaders -= 1
    }
  }

  package enum Recent {
    case found(KeyspaceSnapshot)
    case older
    case forgotten(oldest: Revision)
    case future(current: Revision)
  }

  /// The state that was the present at `revision`, if somebody read it then and it is not long
  /// ago.
  package func recent(_ revision: Revision) -> Recent {
    monitor.withLock {
      if revision == self.revision {
        let present = read()
        // It may have had to wait for the next one.
        if present.revision == revision { return .found(present) }
      }
      if revision > self.revision { return .future(current: self.revision) }
      if revision < floor { return .forgotten(oldest: floor) }
      return recents.first { $0.revision == revision }.map(Recent.found) ?? .older
    }
  }

  /// The current state and the events after `revision`; `nil` if the window lacks some of them.
  package func changes(after revision: Revision) -> (state: KeyspaceSnapshot, events: [Event])? {
    monitor.withLock {
      let state = read()
      return window.events(after: revision, prefix: Key("")).map { (state, $0) }
    }
  }

  /// No watch and no read begins before `revision` any more.
  package func forget(before revision: Revision) {
    monitor.withLock { floor = max(floor, revision) }
  }

  package struct Counts: Sendable {
    package var live = 0
    package var replaying = 0
    package var windowEvents = 0
    package var windowBytes = 0
  }

  package var counts: Counts {
    monitor.withLock {
      Counts(
        live: live.values.reduce(partitioned.count) { $0 + $1.count },
        replaying: replaying.count, windowEvents: window.count, windowBytes: window.bytes)
    }
  }

  package var oldestAllowed: Revision { monitor.withLock { floor } }

  /// The oldest revision from which memory can serve a watch.
  package var oldestWindowRevision: Revision { monitor.withLock { window.oldestRevision } }

  // MARK: Any thread

  /// Begins a watch after `revision`; `oldest` is where the retained history begins.
  package func watch(
    prefix: Key, after revision: Revision, oldest: Revision, sink: any WatchSink
  ) throws(StoreError) -> Watch {
    let watch = Watch(prefix: prefix, sink: sink, hub: self)
    enum Start {
      case live, history, waiting
      case failed(StoreError)
    }
    let start: Start = monitor.withLock {
      if let stopped { return .failed(stopped) }
      if revision > self.revision { return .failed(.future(current: self.revision)) }
      if revision < floor { return .failed(.compacted(oldest: max(floor, oldest))) }
      if revision < min(oldest, window.oldestRevision) {
        return .failed(.compacted(oldest: oldest))
      }
      if goLive(watch, after: revision) { return .live }
      let policy = watch.policy
      guard self.revision - revision <= policy.maximumRevisions,
        policy.waits || policy.owner.map(turns.hasRoom) != false
      else { return .failed(.compacted(oldest: window.oldestRevision)) }
      replaying[ObjectIdentifier(watch)] = watch
      guard let owner = policy.owner else { return .history }
      return turns.add(Replay(watch: watch, after: revision), owner: owner) ? .history : .waiting
    }
    switch start {
    case .live: wake()
    case .history: replay(Replay(watch: watch, after: revision))
    case .waiting: break
    case .failed(let error): throw error
    }
    return watch
  }

  private func goLive(_ watch: Watch, after revision: Revision) -> Bool {
    guard let events = window.events(after: revision, prefix: watch.prefix, in: watch.partition)
    else { return false }
    watch.backlog = events
    backlogged.append(watch)
    if let partition = watch.partition {
      partitioned.insert(watch, partition)
    } else {
      live[watch.prefix, default: [:]][ObjectIdentifier(watch)] = watch
    }
    return true
  }

  private func deliveredRevision(of watch: Watch) -> Revision {
    monitor.withLock { watch.isCaughtUp && !watch.isCancelled ? delivered : 0 }
  }

  /// Starts the next replay of the owner of a watch whose own has ended.
  private func passTurn(of watch: Watch) {
    guard let owner = watch.policy.owner,
      let next = monitor.withLock({ turns.end(ObjectIdentifier(watch), owner: owner) })
    else { return }
    replay(next)
  }

  private func remove(_ watch: Watch) {
    defer { passTurn(of: watch) }
    monitor.withLock {
      let id = ObjectIdentifier(watch)
      watch.isCancelled = true
      watch.backlog = []
      backlogged.removeAll { $0 === watch }
      replaying[id] = nil
      if let partition = watch.partition { partitioned.remove(watch, partition) }
      live[watch.prefix]?[id] = nil
      if live[watch.prefix]?.isEmpty == true { live[watch.prefix] = nil }
    }
  }

  // MARK: The thread that reads history

  /// Whether the watch still wants its history.
  package func isReplaying(_ watch: Watch) -> Bool {
    monitor.withLock { replaying[ObjectIdentifier(watch)] != nil }
  }

  /// From `revision` on memory may have it all: then the apply thread takes over. False where
  /// more history must be read first.
  package func finishReplay(_ watch: Watch, after revision: Revision) -> Bool {
    let isLive = monitor.withLock {
      guard replaying[ObjectIdentifier(watch)] != nil else { return true }
      guard goLive(watch, after: revision) else { return false }
      replaying[ObjectIdentifier(watch)] = nil
      return true
    }
    if isLive {
      wake()
      passTurn(of: watch)
    }
    return isLive
  }

  /// History could not be read.
  package func failReplay(_ watch: Watch, _ error: StoreError) {
    let wasReplaying = monitor.withLock {
      replaying.removeValue(forKey: ObjectIdentifier(watch)) != nil
    }
    if wasReplaying { watch.sink.end(error) }
    passTurn(of: watch)
  }

  // MARK: The apply thread

  /// Takes the published state back, so that it can be changed in place, if nobody has read lately;
  /// `publish` or `restore` must follow at once.
  package func withdraw() {
    monitor.withLock { if unread >= Self.unreadStates { snapshot = nil } }
  }

  /// Nothing was changed after `withdraw`.
  package func restore(_ snapshot: KeyspaceSnapshot) {
    monitor.withLock {
      precondition(snapshot.revision == revision, "a state change must be published with its events")
      if self.snapshot == nil { present(snapshot) }
    }
  }

  /// Publishes the state after a batch of transactions and hands its events over.
  package func publish(_ snapshot: KeyspaceSnapshot, events: [Event]) {
    let deliveries = monitor.withLock {
      let backlogs = takeBacklogs()
      replace(snapshot)
      window.extraBytes = min(
        partitioned.count * Self.windowBytesPerWatch, Self.maximumExtraWindowBytes)
      window.append(events)
      return backlogs + route(events)
    }
    deliver(deliveries)
    monitor.withLock { delivered = snapshot.revision }
  }

  private func replace(_ new: KeyspaceSnapshot) {
    if wasRead, let snapshot {
      recents.append(snapshot)
      if recents.count > Self.maximumRecents { recents.removeFirst() }
    }
    unread = wasRead ? 0 : unread + 1
    wasRead = false
    present(new)
  }

  private func present(_ new: KeyspaceSnapshot) {
    snapshot = new
    revision = new.revision
    if waitingReaders > 0 { monitor.broadcast() }
  }

  /// Hands over what waits for watches that have just begun.
  package func deliverBacklogs() {
    deliver(monitor.withLock { takeBacklogs() })
  }

  /// The state is replaced by one that doesn't follow from what was published: watches end, and
  /// begin again from it.
  package func reset(_ snapshot: KeyspaceSnapshot, window: EventWindow) {
    endAll(
      .compacted(oldest: snapshot.revision), keepsServing: true,
      then: {
        self.replace(snapshot)
        self.recents = []
        self.window = window
      })
  }

  /// Ends all watches for good.
  package func stop(_ error: StoreError) { endAll(error, keepsServing: false, then: {}) }

  private func endAll(_ error: StoreError, keepsServing: Bool, then change: () -> Void) {
    let watches = monitor.withLock {
      let watches = live.values.flatMap(\.values) + partitioned.all + replaying.values
      for watch in watches { watch.isCancelled = true }
      live = [:]
      partitioned = PartitionedWatches()
      replaying = [:]
      turns = ReplayTurns()
      backlogged = []
      if !keepsServing { stopped = error }
      change()
      return watches
    }
    for watch in watches { watch.sink.end(error) }
  }

  private func takeBacklogs() -> [Delivery] {
    defer { backlogged.removeAll() }
    return backlogged.map { watch in
      defer { watch.backlog = [] }
      return Delivery(watch: watch, events: watch.backlog, upTo: revision, isBacklog: true)
    }
  }

  private func route(_ events: [Event]) -> [Delivery] {
    var deliveries: [Delivery] = []
    for (prefix, watches) in live {
      let matching = events.filter { $0.key.hasPrefix(prefix) }
      for watch in watches.values {
        deliveries.append(Delivery(watch: watch, events: matching, upTo: revision))
      }
    }
    partitioned.route(events) { deliveries.append(Delivery(watch: $0, events: $1, upTo: revision)) }
    return deliveries
  }

  private func deliver(_ deliveries: [Delivery]) {
    for delivery in deliveries {
      let isCancelled = monitor.withLock { delivery.watch.isCancelled }
      guard !isCancelled else { continue }
      delivery.watch.sink.receive(delivery.events, upTo: delivery.upTo)
      if delivery.isBacklog { monitor.withLock { delivery.watch.isCaughtUp = true } }
    }
  }
}
