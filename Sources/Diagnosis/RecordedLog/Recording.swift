import Foundation
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import StoreHistory
import UserText

/// The directory of `taffrail record` at the moment of opening, whether the recorder runs or not.
public struct Recording: Sendable {
  private static let maximumGaps: Int = 1_000
  private static let mentionedGaps: Int = 5
  /// A running recorder that has not confirmed its connection for this long is stalled.
  package static let stallMilliseconds: UInt64 = 30_000
  /// The longest wait for the first list, and for recent writes.
  private static let patience: Duration = .seconds(30)

  public let files: RecordingFiles
  package let cluster: RecordedCluster
  /// The gap that lasts to the present; nil while the recorder follows the source.
  package let interruption: RecordingGap?
  let session: RecordingSession
  /// The base of `session`, whose events lack their evidence.
  let stored: ProjectionSession
  let queries: StoreLogSource
  let showsSecrets: Bool
  /// The state of the directory at opening, if no recorder ran.
  private let stoppedAt: RecordingProgress?

  /// Waits for a running recorder to finish its first list.
  public static func open(_ files: RecordingFiles, showsSecrets: Bool) async throws -> Recording {
    try files.checkFormat()
    let deadline = ContinuousClock.now + patience
    while true {
      let (isRunning, progress) = (files.hasRecorder, files.readProgress())
      let history =
        isRunning
        ? try await DirectoryHistory.live(directory: files.directory, revision: 0, timeout: .zero)
        : try await DirectoryHistory.open(furthestOf: [files.directory])
      if let record = try await history.session.lastEvent(of: RecordedCluster.key, notAfter: .max) {
        let session = RecordingSession(history.session, start: record.createRevision)
        let lastWrite = try await session.events(at: session.newestRevision).first
        return Recording(
          files: files, cluster: try RecordedCluster(stored: record.value),
          interruption: interruption(progress, lastWrite: lastWrite, isRunning: isRunning),
          session: session, stored: history.session,
          queries: StoreLogSource(
            store: session, access: UnrestrictedAccess(showsSecrets: showsSecrets)),
          showsSecrets: showsSecrets, stoppedAt: isRunning ? nil : progress)
      }
      guard isRunning, ContinuousClock.now < deadline else {
        throw LogToolError(
          "the recorder has not finished its first list in \(files.directory); run `taffrail "
            + "record` until it prints \"Recording\"", kind: .unavailable)
      }
      try await Task.sleep(for: .milliseconds(200))
    }
  }

  private static func interruption(
    _ progress: RecordingProgress?, lastWrite: LoggedEvent?, isRunning: Bool
  ) -> RecordingGap? {
    let written = lastWrite?.evidence?.sighting == .watched || progress == nil ? lastWrite : nil
    let seen = max(progress?.seenThrough ?? 0, written?.timeMilliseconds ?? 0)
    let now = UInt64(clamping: Timestamp.now.milliseconds)
    let stall = now - min(now, seen) > stallMilliseconds ? "the recorder does not respond" : nil
    let cause = isRunning ? progress?.interruption ?? stall : "the recorder is not running"
    return cause.map { RecordingGap(from: seen, to: nil, cause: $0) }
  }

  /// Whether it may be kept. An open view of a running recorder keeps its write-ahead log growing.
  package var isAtRest: Bool {
    stoppedAt != nil && !files.hasRecorder && files.readProgress() == stoppedAt
  }

  /// The same view, with the Secret values if they were recorded.
  public var showingSecrets: Recording {
    Recording(
      files: files, cluster: cluster, interruption: interruption, session: session, stored: stored,
      queries: StoreLogSource(store: session, access: UnrestrictedAccess(showsSecrets: true)),
      showsSecrets: true, stoppedAt: stoppedAt)
  }

  /// Returns the present view.
  public func reopened() async throws -> Recording {
    isAtRest ? self : try await Self.open(files, showsSecrets: showsSecrets)
  }

  /// Returns a view with every write that the source had reported at the time of the call.
  ///
  /// - Throws: `unavailable` unless the recorder follows the source.
  public func caughtUp() async throws -> Recording {
    // The margin covers the way from the source's store to its watches.
    let (wanted, deadline) = (Date() + 0.25, ContinuousClock.now + Self.patience)
    var hasArrived: Bool { files.writtenThrough.map { $0 >= wanted } ?? false }
    while files.hasRecorder, !hasArrived, ContinuousClock.now < deadline {
      try await Task.sleep(for: .milliseconds(50))
    }
    let present = try await reopened()
    if hasArrived, present.interruption == nil { return present }
    throw LogToolError(
      "the recording lacks the cluster's present state: "
        + TerminalText.escaped(present.interruption?.cause ?? "the recorder lags")
        + "; run `taffrail record` on \(files.directory), and try again when it has caught up",
      kind: .unavailable)
  }

  /// Returns the retained gaps, oldest first, with the one that still lasts.
  package func gaps() async throws -> [RecordingGap] {
    let closed: [RecordingGap] = try await session.records(
      of: RecordingGap.key, limit: Self.maximumGaps)
    return closed + [interruption].compactMap(\.self)
  }

  /// Returns the lines that accompany each view. They may contain text from the source.
  public func notices() async throws -> [String] {
    let gaps = try await gaps()
    let scope = cluster.scope.map { "\($0) of " } ?? ""
    let earlier = gaps.count - Self.mentionedGaps
    let withheld = cluster.withheld.keys.sorted()
    var lines = [
      "Recording of \(scope)\(cluster.server). Causes and unaudited authors are inferred."
    ]
    if !withheld.isEmpty {
      let more = withheld.count > 3 ? " and \(withheld.count - 3) more" : ""
      lines.append("Not recorded: \(withheld.prefix(3).joined(separator: ", "))\(more).")
    }
    if earlier > 0 { lines.append("Other gaps: \(earlier); `taffrail log stats` lists all.") }
    // Gaps of single resources must not displace those of the whole cluster.
    let ranked = gaps.filter { $0.resource != nil } + gaps.filter { $0.resource == nil }
    return lines + ranked.suffix(Self.mentionedGaps).sorted { $0.from < $1.from }.map(\.text)
  }

  package func cluster(at revision: Revision) async throws -> RecordedCluster {
    guard revision < session.newestRevision else { return cluster }
    return try await session.lastEvent(of: RecordedCluster.key, notAfter: revision)
      .map { try RecordedCluster(stored: $0.value) } ?? cluster
  }
}

extension LogSource {
  /// Nil for the log of a Taffrail cluster.
  public var recording: Recording? { self as? Recording }

  /// The flags, each after a space, that a suggested command needs to read this history.
  public var commandFlags: String {
    recording.map { " --data \(ShellWord.quoted($0.files.directory))" } ?? ""
  }
}
