import ChildProcesses
import ClusterReader
import EventStore
import Foundation
import Keyspace
import LogTools
import RecordedLog

/// Appends to a recording. Each call ends before the next begins, and its writes are then readable
/// by other processes. A failure of the disk is a `RecorderError`.
actor RecordingWriter {
  nonisolated let directory: RecordingDirectory
  /// Nil until the first list is complete.
  private(set) var cluster: RecordedCluster?
  private(set) var progress: RecordingProgress
  private(set) var counters: RecorderStatus.Counters = RecorderStatus.Counters()

  private let report: @Sendable (String) -> Void
  private var transcriber: Transcriber
  private var feeds: [Feed] = []
  private var matcher: AuditMatcher?
  private var isBusy: Bool = false
  /// At most one per feed, and those of the session.
  private var waiters: [CheckedContinuation<Void, Never>] = []

  nonisolated var state: any KeyspaceReader { directory.replica.current() }

  init(
    _ directory: RecordingDirectory, isAudited: Bool, report: @escaping @Sendable (String) -> Void
  )
    async throws
  {
    self.directory = directory
    self.report = report
    transcriber = Transcriber(coder: directory.coder)
    let recorded = try directory.replica.current().get(RecordedCluster.key).map {
      try RecordedCluster(stored: $0.value)
    }
    cluster = recorded
    let resumption = try await Resumption(
      directory, isAudited: isAudited, isPartitioned: recorded?.namespaces.count ?? 0 > 1)
    (progress, matcher) = (resumption.progress, resumption.matcher)
  }

  func follow(_ survey: ClusterSurvey, in scope: RecordingScope) {
    (feeds, transcriber.minor) = (scope.feeds(of: survey.requests), survey.version.minor)
    let names = Set(feeds.map(\.name))
    progress.positions = progress.positions.filter { names.contains($0.key) }
    updateKinds()
  }

  /// - Parameter take: Runs in the call's turn, so that observations keep the order of their queue.
  func append(_ take: @Sendable () -> [Observation]) async throws {
    try await inTurn {
      let observations = take()
      var pending = observations[...]
      while !pending.isEmpty {
        let batch = try transcriber.next(from: &pending, in: state)
        try await commit(batch.transactions)
        counters.writes += batch.transactions.count
        for write in batch.writes { matcher?.add(write, now: write.time) }
        for (resource, objects) in Dictionary(grouping: batch.rejected, by: \.resource) {
          let more = objects.count > 1 ? " and \(objects.count - 1) more" : ""
          let cause = "too large or of an unknown form: \(objects[0].key)\(more)"
          try await put(
            RecordingGap(from: unixTime(), to: unixTime(), cause: cause, resource: resource))
        }
      }
      for each in observations where each.sighting == .watched || each.sighting == .late {
        progress.positions[Feed.name(of: each.request.name, partition: each.partition)] =
          each.version
        if each.sighting == .watched { progress.seenThrough = max(progress.seenThrough, each.time) }
      }
    }
  }

  func append(_ gap: RecordingGap) async throws { try await inTurn { try await put(gap) } }

  /// Writes the record of the source, if `change` alters it.
  func describe(_ change: @Sendable (inout RecordedCluster) -> Void) async throws {
    try await inTurn {
      var changed = cluster ?? RecordedCluster()
      change(&changed)
      guard changed != cluster else { return }
      try await put([RecordedCluster.key: try changed.stored()])
      cluster = changed
      for feed in feeds where isWithheld(feed) { progress.positions[feed.name] = nil }
      updateKinds()
    }
  }

  /// Matches audit events with recent writes, and records their users.
  func attribute(_ audited: [AuditedRequest]) async throws {
    for request in audited { matcher?.add(request, now: unixTime()) }
    guard let matches = matcher?.takeMatches(now: unixTime()), !matches.isEmpty else { return }
    let buckets = Dictionary(grouping: matches) {
      ObservedAuthors.key(ofBucket: $0.revision / ObservedAuthors.span)
    }
    try await inTurn { try await put(buckets.mapValues { try ObservedAuthors($0).stored() }) }
  }

  func setPosition(_ position: UInt64, of feed: Feed) { progress.positions[feed.name] = position }

  func isWithheld(_ feed: Feed) -> Bool {
    cluster?.error(of: feed.request.name, in: feed.partition) != nil
  }

  /// Saves the positions, with a time at which the source responded or the reason why it does not.
  func saveProgress(seenThrough time: UInt64 = 0, interruption: String? = nil) async throws {
    try await inTurn {
      progress.seenThrough = max(progress.seenThrough, time)
      (progress.revision, progress.interruption) = (state.revision, interruption)
      try AtomicFile.write(bytes: try progress.stored(), to: directory.files.progress, mode: 0o600)
    }
  }

  /// Tells readers that all writes which arrived up to a time are readable.
  nonisolated func markWritten(through time: UInt64) {
    let stamp = timespec(tv_sec: Int(time / 1_000), tv_nsec: Int(time % 1_000) * 1_000_000)
    utimensat(AT_FDCWD, directory.files.marker, [stamp, stamp], 0)
  }

  private func updateKinds() {
    transcriber.inference.setRecorded(
      feeds.map(\.request).filter { cluster?.withheld[$0.name] == nil })
  }

  private func put(_ gap: RecordingGap) async throws {
    try await put([RecordingGap.key: try gap.stored()])
    counters.gaps += 1
    report(gap.text)
  }

  private func put(_ records: [Key: [UInt8]]) async throws {
    try await commit([
      Transaction(
        mutations: records.map { .put(key: $0.key, value: $0.value, revisionOffset: nil) },
        provenance: Provenance(user: "system:taffrail", agent: "taffrail/record", verb: "write"),
        timeMilliseconds: unixTime())
    ])
  }

  private func commit(_ transactions: [Transaction]) async throws {
    guard let last = transactions.last else { return }
    let (replica, base) = (directory.replica, state.revision)
    _ = try await replica.commit(last, after: transactions.dropLast())
    // One that failed without being awaited reports its error here.
    for transaction in transactions.dropFirst(Int(state.revision - base)) {
      guard case .committed = try await replica.commit(transaction) else {
        throw StoreError.invalid("a write was rejected")
      }
    }
  }

  private func inTurn(_ body: () async throws -> Void) async throws {
    if isBusy { await withCheckedContinuation { waiters.append($0) } }
    isBusy = true
    defer { if waiters.isEmpty { isBusy = false } else { waiters.removeFirst().resume() } }
    let (before, path) = (state.revision, directory.files.directory)
    do {
      try await body()
      // Readers use the projection, which would otherwise gather writes for a second.
      if state.revision != before { _ = try? await directory.replica.historyReader() }
    } catch StoreError.noSpace(let detail) {
      throw RecorderError(
        "the disk of \(path) is full (\(detail)); free some space and start the recorder again")
    } catch let error where error is StoreError || error is HomeError {
      throw RecorderError("cannot write to \(path): \(error); check its disk and start again")
    }
  }
}
