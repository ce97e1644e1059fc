import Foundation
import GRPCCore
import Keyspace
import Logging
import Synchronization

// Keeps the cache current.
extension EtcdStore {
  /// Time without an event after which a watch that is known to be behind is replaced.
  private static let stallTimeout: Duration = .seconds(2)

  /// Reads the state and the request slots.
  static func load(_ prefix: EtcdPrefix, format: EtcdFormat) async throws -> EtcdCache {
    while true {
      let contents = try await prefix.contents(format)
      var requests: [(UInt64, Revision)] = []
      do {
        try await prefix.client.forEach(prefix: prefix.layout.requests, at: contents.readRevision) {
          guard let id = UInt64(String(decoding: $0.value, as: UTF8.self), radix: 16) else {
            return
          }
          requests.append((id, $0.revision))
        }
      } catch EtcdError.compacted {
        continue
      }
      return EtcdCache(contents, requests: requests, layout: prefix.layout)
    }
  }

  /// Watches until cancelled. Resumes after a lost connection, and reloads after lost events.
  func follow() async {
    var needsReload = false
    var loggedError: String?
    repeat {
      do {
        if needsReload { try await reload() }
        needsReload = false
        try await prefix.client.attempt { channel in
          try await channel.stream { try await self.watch(on: channel) }
        }
      } catch EtcdError.compacted {
        needsReload = true
      } catch {
        if "\(error)" != loggedError, !Task.isCancelled {
          logger.warning("the etcd watch was interrupted and resumes: \(error)")
        }
        loggedError = "\(error)"
      }
    } while (try? await Task.sleep(for: EtcdClient.retryDelay)) != nil
  }

  /// - Throws: `compacted` if the cache must be reloaded.
  private func watch(on channel: EtcdChannel) async throws {
    var request = Etcdserverpb_WatchRequest()
    request.createRequest.key = prefix.layout.commit
    request.createRequest.rangeEnd = prefix.layout.format + [0]
    // A progress notification keeps the resume point ahead of compaction while only other programs
    // write. In etcd 3.4 it can overtake events, so it never advances the cache: if it made this
    // watch skip a commit, the commit count or `monitor` shows it.
    request.createRequest.startRevision = Int64(
      clamping: state.withLock { max($0.cache.resumeRevision, $0.progress) } + 1)
    request.createRequest.progressNotify = true
    request.createRequest.fragment = true
    try await channel.watch.watch(
      metadata: EtcdChannel.metadata, options: EtcdChannel.options(timeout: nil)
    ) { [request] writer in
      try await writer.write(request)
      while (try? await Task.sleep(for: .seconds(3_600))) != nil {}
    } onResponse: { response in
      var changes: [Etcdserverpb_Event] = []
      for try await message in response.messages {
        if message.compactRevision > 0 { throw EtcdError.compacted }
        if message.canceled {
          throw EtcdError.unavailable("etcd cancelled the watch: \(message.cancelReason)")
        }
        try self.prefix.client.check(message.header, from: channel)
        changes += message.events
        if message.fragment || message.created { continue }
        if changes.isEmpty {
          self.state.withLock { $0.progress = Revision(clamping: message.header.revision) }
        } else {
          try self.apply(exchange(&changes, with: []))
        }
      }
    }
  }

  private func apply(_ changes: [Etcdserverpb_Event]) throws(EtcdError) {
    var events: [Event] = []
    var interruption: EtcdCache.Interruption?
    let snapshot = state.withLock { state in
      do throws(EtcdCache.Interruption) {
        try state.cache.apply(changes, into: &events)
      } catch {
        interruption = error
      }
      return state.cache.state.snapshot
    }
    for event in events {
      if let floor = Compaction.floor(ordered: event) { hub.forget(before: floor) }
    }
    delivery.withLock { _ in hub.publish(snapshot, events: events) }
    didPublish(snapshot.revision)
    if interruption == .replaced { stopAsReplaced() }
    if interruption != nil { throw .compacted }
  }

  /// Replaces the cache. Watches end with `compacted`, unless nothing has changed.
  private func reload() async throws {
    isReloading.store(true, ordering: .relaxed)
    defer { isReloading.store(false, ordering: .relaxed) }
    let cache: EtcdCache
    do {
      cache = try await Self.load(prefix, format: format)
    } catch let error as EtcdError where error == prefix.replaced {
      stopAsReplaced()
      throw error
    }
    let previous = state.withLock { $0.cache }
    guard cache.commitRevision >= previous.commitRevision else {
      stopAsReplaced()
      throw prefix.replaced
    }
    reloads.add(1, ordering: .relaxed)
    let isUnchanged =
      cache.commitRevision == previous.commitRevision && cache.state.count == previous.state.count
      && cache.state.revision <= previous.state.revision
    state.withLock { state in
      state.progress = 0
      if isUnchanged { state.cache.skip(to: cache.loadedRevision) } else { state.cache = cache }
    }
    guard !isUnchanged else { return }
    logger.notice("reloaded the cache, because etcd no longer had the events that it lacked")
    let snapshot = cache.state.snapshot
    hub.forget(before: Compaction.floor(in: snapshot) ?? 0)
    delivery.withLock { _ in
      hub.reset(
        snapshot, window: EventWindow(after: snapshot.revision, maximumBytes: options.windowBytes))
    }
    didPublish(snapshot.revision)
  }

  private func didPublish(_ revision: Revision) {
    let ready = state.withLock { state in
      state.published = revision
      return Self.remove(from: &state.waiters) { $0.revision <= revision }
    }
    for waiter in ready { waiter.continuation.resume(returning: nil) }
  }

  /// Detects a silent watch, and enforces the deadlines of waiters.
  func monitor() async {
    let probing = Task {
      while (try? await Task.sleep(for: .seconds(1))) != nil { _ = try? await barrier() }
    }
    defer { probing.cancel() }
    var stall: (revision: Revision, since: ContinuousClock.Instant)?
    while (try? await Task.sleep(for: .milliseconds(500))) != nil {
      let now = ContinuousClock.now
      let (isBehind, published, expired) = state.withLock { state in
        state.unresolved = state.unresolved.filter { now - $0.value.time < .seconds(120) }
        return (
          !state.waiters.isEmpty, state.published,
          Self.remove(from: &state.waiters) { $0.deadline <= now }
        )
      }
      for waiter in expired {
        waiter.continuation.resume(
          returning: .unavailable("the etcd watch has not delivered revision \(waiter.revision)"))
      }
      if !isBehind || stall?.revision != published { stall = isBehind ? (published, now) : nil }
      guard let since = stall?.since, now - since >= Self.stallTimeout,
        !isReloading.load(ordering: .relaxed)
      else { continue }
      stall = nil
      state.withLock { $0.progress = 0 }
      prefix.client.failOver()
    }
  }

  private static func remove(from waiters: inout [Waiter], where isRemoved: (Waiter) -> Bool)
    -> [Waiter]
  {
    let removed = waiters.filter(isRemoved)
    if !removed.isEmpty { waiters.removeAll(where: isRemoved) }
    return removed
  }
}
