import Keyspace
import KubernetesCore
import NIOCore
import PeerViews

/// The response body of a watch. Its members are called from any thread and must not block.
protocol PeerWatchOutput: AnyObject, Sendable {
  /// Whether the client has read most of what was sent.
  var isWritable: Bool { get }
  /// The event loop on which `send` has its effect, if it is deferred.
  var eventLoop: (any EventLoop)? { get }
  func send(_ events: ByteBuffer)
  func finish()
}

/// Serves all lists and watches of one view from a single watch of the store.
///
/// An event is reduced once. If the view changes, the event is matched and encoded once per
/// distinct selection; otherwise no watch is touched. `PeerBroadcast` serves a broadcast view.
actor PeerFeed {
  /// Returns the revision through which a watch has been sent all its events.
  typealias Progress = @Sendable () -> Revision

  private struct Watch {
    var output: any PeerWatchOutput
    /// Ahead of this replica if the client comes from another server.
    var after: Revision
  }

  /// The watches with one selection.
  private final class Group {
    var watches: [ObjectIdentifier: Watch] = [:]
    /// The selected objects, from a list until their next change.
    var list: [PeerObject]?
  }

  /// How long events gather between two batches.
  private static let pause: Duration = .milliseconds(4)
  /// How long a view without watches stays in memory.
  private static let idleLifetime: Duration = .seconds(600)
  private static let catchUpTimeout: Duration = .seconds(3)

  private let view: PeerView
  private let store: any EventStore
  private var cache: PeerCache?
  private var source: (inbox: EventInbox, arrived: AsyncStream<Void>.Continuation)?
  /// By the selection's namespace.
  private var groups: [String: [LabelSelector: Group]] = [:]
  private var broadcast: PeerBroadcast = PeerBroadcast()
  private var isBroadcasting: Bool = false
  /// The selected objects of a broadcast view, from a list until their next change.
  private var broadcastList: [PeerObject]?
  private var lastUse: ContinuousClock.Instant = .now
  private var isResident: Bool = false
  private var isShutDown: Bool = false

  init(_ view: PeerView, store: any EventStore) {
    self.view = view
    self.store = store
  }

  /// Builds the view now and keeps it, so that watches from other servers resume without a list.
  func keepResident() {
    isResident = true
    _ = try? update()
  }

  /// The changes of a broadcast view that await a turn, summed over the watches.
  var pendingChanges: Int { cache.map(broadcast.pendingChanges) ?? 0 }

  func shutDown() {
    isShutDown = true
    discard()
  }

  /// Returns the selected objects as of `revision` or later.
  func list(_ selection: PeerSelection, notOlderThan revision: Revision) async throws(APIStatus)
    -> (objects: [PeerObject], revision: Revision)
  {
    let deadline = ContinuousClock.now + Self.catchUpTimeout
    var reached = try update().processedRevision
    // The store publishes a state just before it delivers the events.
    while reached < revision {
      guard ContinuousClock.now < deadline, (try? await Task.sleep(for: .milliseconds(1))) != nil
      else { throw .tooLarge(revision, current: reached) }
      reached = try update().processedRevision
    }
    if view.isBroadcast {
      let objects = broadcastList ?? cache?.list(selection) ?? []
      broadcastList = objects
      return (objects, reached)
    }
    let group = groups[selection.namespace]?[selection.labels]
    let objects = group?.list ?? cache?.list(selection) ?? []
    group?.list = objects
    return (objects, reached)
  }

  /// Sends the changes after `revision` to `output` until `removeWatch`.
  ///
  /// - Throws: 410 if they are no longer retained.
  func addWatch(_ selection: PeerSelection, after revision: Revision, output: any PeerWatchOutput)
    throws(APIStatus) -> Progress
  {
    let inbox = try update()
    guard let missed = cache?.changes(after: revision) else {
      throw APIStatus(
        code: 410, reason: "Expired",
        message: "too old resource version: \(revision) (\(cache?.oldestRevision ?? 0))")
    }
    if view.isBroadcast {
      let progress = broadcast.add(output, after: revision, inbox: inbox)
      if !missed.isEmpty { startBroadcast() }
      return progress
    }
    let events = encode(missed, for: selection)
    if events.readableBytes > 0 { output.send(events) }
    let group = groups[selection.namespace]?[selection.labels] ?? Group()
    group.watches[ObjectIdentifier(output)] = Watch(output: output, after: revision)
    groups[selection.namespace, default: [:]][selection.labels] = group
    return { max(revision, inbox.processedRevision) }
  }

  func removeWatch(_ selection: PeerSelection, output: any PeerWatchOutput) {
    lastUse = .now
    broadcast.remove(output)
    guard let group = groups[selection.namespace]?[selection.labels] else { return }
    group.watches[ObjectIdentifier(output)] = nil
    guard group.watches.isEmpty else { return }
    groups[selection.namespace]?[selection.labels] = nil
    if groups[selection.namespace]?.isEmpty == true { groups[selection.namespace] = nil }
  }

  /// Applies the waiting events, or builds the view.
  private func update() throws(APIStatus) -> EventInbox {
    guard !isShutDown else { throw .unavailable("the server is shutting down") }
    lastUse = .now
    drain()
    if let source { return source.inbox }
    let state = store.current()
    let (arrivals, arrived) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    let inbox = EventInbox(
      store, prefixes: [view.prefix], after: state.revision,
      into: EventBacklog(after: state.revision, limit: .events(50_000))
    ) { arrived.yield() }
    if let error = inbox.startError {
      throw .unavailable("cannot watch \(view.source) in the store: \(error); try again")
    }
    source = (inbox, arrived)
    cache = PeerCache(view, state: state)
    Task { await follow(arrivals) }
    return inbox
  }

  private func follow(_ arrivals: AsyncStream<Void>) async {
    for await _ in arrivals {
      drain()
      let isUnused = groups.isEmpty && broadcast.isEmpty
      if !isResident, isUnused, .now - lastUse > Self.idleLifetime { discard() }
      try? await Task.sleep(for: Self.pause)
    }
  }

  private func drain() {
    guard let inbox = source?.inbox else { return }
    guard let events = inbox.take() else { return discard() }
    publish(events.compactMap { cache?.apply($0) })
    inbox.withState { $0.acknowledge() }
  }

  /// Frees the view and ends its watches. The next request builds it again.
  private func discard() {
    source?.inbox.cancel()
    source?.arrived.finish()
    for group in groups.values.flatMap(\.values) {
      for watch in group.watches.values { watch.output.finish() }
    }
    exchange(&broadcast, with: PeerBroadcast()).finishAll()
    (source, cache, groups, broadcastList) = (nil, nil, [:], nil)
  }

  /// Runs steps until every watch of a broadcast view is current.
  ///
  /// Each step waits for its writes. An event loop reads its sockets only when it has no task, so
  /// steps that outpaced it would keep it from reading heartbeats.
  private func startBroadcast() {
    guard !isBroadcasting else { return }
    isBroadcasting = true
    Task {
      var start = ContinuousClock.now
      while let pause = cache.flatMap({ broadcast.step($0) }) {
        let writes: [EventLoopFuture<Void>] = broadcast.busyLoops.map { $0.submit {} }
        for write in writes { try? await write.get() }
        try? await Task.sleep(
          for: FanOutPace.pause(
            pause, afterWorking: .now - start, limit: PeerBroadcast.longestYield))
        start = .now
      }
      isBroadcasting = false
    }
  }

  private func publish(_ changes: [PeerChange]) {
    guard let last = changes.last else { return }
    if view.isBroadcast {
      broadcastList = nil
      broadcast.changed(at: last.revision)
      return startBroadcast()
    }
    var byNamespace = Dictionary(grouping: changes, by: \.namespace)
    byNamespace[""] = changes
    for (namespace, changes) in byNamespace {
      for (labels, group) in groups[namespace] ?? [:] {
        send(changes, to: group, PeerSelection(namespace: namespace, labels: labels))
      }
    }
  }

  private func send(_ changes: [PeerChange], to group: Group, _ selection: PeerSelection) {
    let shared = encode(changes, for: selection)
    guard shared.readableBytes > 0, let first = changes.first?.revision else { return }
    group.list = nil
    for watch in group.watches.values {
      let events =
        watch.after < first
        ? shared : encode(changes.drop { $0.revision <= watch.after }, for: selection)
      if events.readableBytes > 0 { watch.output.send(events) }
    }
  }

  private func encode(_ changes: some Sequence<PeerChange>, for selection: PeerSelection)
    -> ByteBuffer
  {
    var output = ByteBuffer()
    for change in changes { change.write(for: selection, of: view, to: &output) }
    return output
  }
}
