import ClusterReader
import KubernetesClient
import KubernetesCore
import LogTools
import RecordedLog
import Synchronization

/// One uninterrupted period of recording. It closes the gap before it, then follows every resource
/// until the source is lost.
final class SourceSession: Sendable {
  struct Interruption: Error, CustomStringConvertible {
    var description: String
  }

  /// The time for which an event waits for earlier ones on other watches, and between two writes.
  private static let holdMilliseconds: UInt64 = 250
  private static let probeInterval: Duration = .seconds(5)

  let client: HTTPSClient
  let writer: RecordingWriter
  let scope: RecordingScope
  let report: @Sendable (String) -> Void
  let buffer: Mutex<ReorderBuffer> = Mutex(ReorderBuffer())
  /// Set when a CRD or an APIService changes.
  let needsSurvey: Atomic<Bool> = Atomic(false)
  /// The first error of a task that follows a resource.
  let failure: Mutex<(any Error)?> = Mutex(nil)
  /// The start of each delay that keeps writes from arriving, by feed or probe.
  let delays: Mutex<[String: UInt64]> = Mutex([:])
  let probe: SourceProbe

  init(
    _ configuration: KubeConfiguration, writer: RecordingWriter, scope: RecordingScope,
    report: @escaping @Sendable (String) -> Void
  ) throws {
    var settings = ClusterReader.clientOptions(userAgent: Recorder.userAgent)
    settings.retryBudgetMilliseconds = 1_000
    client = try HTTPSClient(configuration: configuration, options: settings, rules: .clientGo())
    probe = try SourceProbe(configuration)
    self.writer = writer
    self.scope = scope
    self.report = report
  }

  /// Ends only by throwing.
  ///
  /// - Parameters:
  ///   - gapCause: The reason why the last session ended.
  ///   - started: Called once the recording equals the source.
  func run(gapCause: String, audit: AuditInbox, started: () -> Void) async throws {
    defer { client.shutDown() }
    let start = try await synchronize(gapCause: gapCause)
    // Only a connection that is already open shows a silent drop.
    try await probe.confirm()
    started()
    do {
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { try await self.followResources(from: start) }
        group.addTask { try await self.confirmConnection() }
        group.addTask { try await self.writeContinuously(audit: audit) }
        defer { group.cancelAll() }
        try await group.next()
      }
    } catch let error where !(error is RecorderError || error is Interruption) {
      // After a pause, the next session replays these events and marks them late.
      try await flush()
      throw error
    }
  }

  func flush(arrivedBy time: UInt64 = .max) async throws {
    try await writer.append { self.buffer.withLock { $0.take(arrivedBy: time) } }
  }

  private func confirmConnection() async throws {
    while true {
      let asleep = unixTime()
      try await Task.sleep(for: Self.probeInterval)
      let start = unixTime()
      try Self.limit(.timer, since: asleep + UInt64(Self.probeInterval / .milliseconds(1)))
      delays.withLock { $0[""] = start }
      try await probe.confirm()
      delays.withLock { $0[""] = nil }
      try Self.limit(.probe, since: start)
      try await writer.saveProgress(seenThrough: delays.withLock { $0.values.min() } ?? start)
    }
  }

  private func writeContinuously(audit: AuditInbox) async throws {
    while true {
      let asleep = unixTime()
      try await Task.sleep(for: .milliseconds(Self.holdMilliseconds))
      try Self.limit(.timer, since: asleep)
      if let error = failure.withLock({ $0 }) { throw error }
      let due = unixTime() - Self.holdMilliseconds
      let complete = min(due, delays.withLock { $0.values.min() } ?? due)
      try await flush(arrivedBy: due)
      try await writer.attribute(audit.take())
      writer.markWritten(through: complete)
    }
  }

  static func limit(_ delay: SessionRecovery.Delay, since start: UInt64) throws {
    guard let cause = delay.interruption(since: start, now: unixTime()) else { return }
    throw Interruption(description: cause)
  }
}
