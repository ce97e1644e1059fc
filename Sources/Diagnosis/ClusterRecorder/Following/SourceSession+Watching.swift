import ClusterReader
import KubernetesClient
import KubernetesCore
import LogHistory
import LogTools
import NIOCore
import RecordedLog
import Synchronization

// Follows each feed in a task of its own, so that one that fails delays no other.
extension SourceSession {
  private static let overflow: APIStatus = APIStatus(
    code: 429, reason: "TooManyRequests", message: "the recorder could not keep up")
  /// The interval of discovery for a recorder that may not watch CRDs.
  private static let discoveryInterval: Duration = .seconds(30)

  /// Starts and stops the tasks as resources come and go.
  func followResources(from start: Start) async throws {
    var tasks: [Feed: Task<Void, Never>] = [:]
    func stop(_ feeds: [Feed]) async {
      let ending = feeds.compactMap { tasks.removeValue(forKey: $0) }
      for task in ending { task.cancel() }
      for task in ending { await task.value }
    }
    var (current, surveyTime): (Start, Duration) = (start, .zero)
    do {
      while true {
        for feed in scope.feeds(of: current.survey.requests) where tasks[feed] == nil {
          let (lister, late) = (current.survey.lister, current.late)
          tasks[feed] = Task { [position = current.positions[feed.name]] in
            do { try await self.follow(feed, lister, from: position, late: late) } catch {
              if !Task.isCancelled { self.failure.withLock { $0 = $0 ?? error } }
            }
          }
        }
        // Many new CRDs must not keep the source busy with lists of all.
        try await Task.sleep(for: surveyTime * 2)
        try await awaitNewResources(
          isPolling: current.survey.omissions.contains(where: Self.isDown))
        let (began, time) = (ContinuousClock.now, unixTime())
        current = Start(survey: try await survey(), positions: [:], late: (0, 0))
        surveyTime = .now - began
        await stop(Array(Set(tasks.keys).subtracting(scope.feeds(of: current.survey.requests))))
        try await flush()
        await writer.follow(current.survey, in: scope)
        try await apply(current.survey, [], unseenSince: time)
      }
    } catch {
      await stop(Array(tasks.keys))
      throw error
    }
  }

  private static func isDown(_ omission: Omission) -> Bool {
    if case .unavailable = omission.cause { omission.isWholeAPI } else { false }
  }

  private func awaitNewResources(isPolling: Bool) async throws {
    let deadline = ContinuousClock.now + Self.discoveryInterval
    while !needsSurvey.exchange(false, ordering: .relaxed) {
      try await Task.sleep(for: .milliseconds(250))
      let isBlind = await writer.cluster?.withheld[ClusterReader.definitions.description] != nil
      if isPolling || isBlind, ContinuousClock.now > deadline { return }
    }
  }

  /// Performs the actions of a `WatchRecovery`.
  private func follow(
    _ feed: Feed, _ lister: ResourceLister, from start: UInt64?,
    late: (through: UInt64, since: UInt64)
  ) async throws {
    defer { delays.withLock { $0[feed.name] = nil } }
    var (recovery, lister, list) = (WatchRecovery(), lister, Relisting?.none)
    lister.revision = nil
    var event = WatchRecovery.Event.started(
      position: start, isWithheld: await writer.isWithheld(feed))
    while true {
      try Task.checkCancellation()
      let actions = recovery.handle(event, now: unixTime(), jitter: .random(in: 0..<1))
      if let since = recovery.delayedSince { delays.withLock { $0[feed.name] = since } }
      for action in actions {
        switch action {
        case .watch(let position):
          delays.withLock { $0[feed.name] = nil }
          let began = unixTime()
          let end = await watch(feed, with: lister, after: position, late: late)
          event = .watchEnded(position: end.position, began: began, error: end.error)
        case .testWatch: event = .watchTested(isAllowed: try await mayWatch(feed, with: lister))
        case .list:
          try await flush()
          let found = try await relist(feed, with: lister)
          try await flush()
          list = found
          event =
            found.error.map { .listFailed($0) }
            ?? .listed(position: found.position, hasChanges: !found.isEmpty)
        case .probe: try Self.limit(.probeAfterLostWatch, since: await probe.confirm())
        case .rediscover: needsSurvey.store(true, ordering: .relaxed)
        case .wait(let milliseconds): try await Task.sleep(for: .milliseconds(milliseconds))
        case .recordGap(let from, let cause):
          try await writer.append(
            RecordingGap(from: from, to: unixTime(), cause: cause, resource: feed.request.name))
        case .writeList(let since):
          if let found = list.take() { try await write(found, unseenSince: since) }
        case .withhold(let error): try await setError(error, of: feed)
        case .resume: try await setError(nil, of: feed)
        }
      }
    }
  }

  private func write(_ list: Relisting, unseenSince: UInt64) async throws {
    try await writer.append {
      Relisting.ordered([list], unseenSince: unseenSince, time: unixTime())
    }
    await writer.setPosition(list.position, of: list.feed)
    if !list.isEmpty { noteChange(of: list.request) }
  }

  private func setError(_ error: String?, of feed: Feed) async throws {
    try await flush()
    try await writer.describe { $0.setError(error, of: feed.request.name, in: feed.partition) }
    delays.withLock { $0[feed.name] = nil }
    let cause = error?.isEmpty == true ? "this user may not list and watch them" : error
    report(cause.map { "Not recording \(feed.title): \($0)." } ?? "Now recording \(feed.title).")
  }

  /// A role may grant `list` alone.
  private func mayWatch(_ feed: Feed, with lister: ResourceLister) async throws -> Bool {
    let path = ResourcePath.path(
      of: feed.request.source, namespace: feed.namespace(with: lister),
      query: [("watch", "true"), ("timeoutSeconds", "1"), ("labelSelector", "a,!a")])
    do { try await client.stream(path: path, timeoutSeconds: 10) { _ in } } catch is APIStatus {
      return false
    }
    return true
  }

  private func noteChange(of request: ListRequest) {
    guard [ClusterReader.definitions, ClusterReader.apiServices].contains(request.source) else {
      return
    }
    needsSurvey.store(true, ordering: .relaxed)
  }

  /// Adds the events of one watch to the buffer, and returns the position that it reached.
  func watch(
    _ feed: Feed, with lister: ResourceLister, after position: UInt64,
    late: (through: UInt64, since: UInt64)
  ) async -> (position: UInt64, error: APIStatus?) {
    let stream = Mutex((lines: LineSplitter(), position: position, isOpen: true))
    let request = feed.request
    var failure: APIStatus?
    do {
      try await client.watchBytes(
        request.source, namespace: feed.namespace(with: lister), after: String(position),
        options: ListOptions()
      ) { [self] chunk in
        guard let chunk else { return }
        try stream.withLock { stream in
          // No event may follow one that was rejected.
          guard exchange(&stream.isOpen, with: false) else { return }
          for line in chunk.withUnsafeReadableBytes({ stream.lines.lines(completedBy: $0) }) {
            guard var event = try Observation(line: line, of: request, time: unixTime()) else {
              continue
            }
            event.partition = feed.partition
            // Events may have resource versions of their own.
            if event.version <= late.through, request.source != .events {
              (event.sighting, event.unseenSince) = (.late, late.since)
            }
            try buffer.withLock { [event] buffer in
              guard !buffer.isFull else { throw Self.overflow }
              buffer.add(event)
            }
            stream.position = event.version
            if event.kind != .bookmark { noteChange(of: request) }
          }
          stream.isOpen = true
        }
      }
    } catch {
      failure = error as? APIStatus ?? APIStatus(code: 503, reason: "Unknown", message: "\(error)")
    }
    let reached = stream.withLock { stream in
      stream.isOpen = false
      return stream.position
    }
    return (reached, failure)
  }
}
