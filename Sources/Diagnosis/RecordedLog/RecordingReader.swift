import Keyspace
import LogHistory

/// Opens a recording again and again for a long-running reader.
///
/// It keeps a view only while no recorder runs, when opening replays the log.
public actor RecordingReader {
  private static let followInterval: Duration = .milliseconds(200)

  private let files: RecordingFiles
  private let showsSecrets: Bool
  private var kept: Recording?

  public init(_ files: RecordingFiles, showsSecrets: Bool) {
    self.files = files
    self.showsSecrets = showsSecrets
  }

  public func present() async throws -> Recording {
    if let kept, kept.isAtRest { return kept }
    kept = nil
    let recording: Recording
    do { recording = try await Recording.open(files, showsSecrets: showsSecrets) } catch {
      // The recorder may have started or stopped between two reads of its files.
      try await Task.sleep(for: Self.followInterval)
      recording = try await Recording.open(files, showsSecrets: showsSecrets)
    }
    if recording.isAtRest { kept = recording }
    return recording
  }

  /// As `LogSource.follow`, and passes each new line of `Recording.notices` to `notice`.
  public nonisolated func follow(
    _ filter: LogFilter, after revision: Revision, notice: (String) -> Void,
    receive: ([Change], Recording) async throws -> Void
  ) async throws {
    var (position, shown) = (revision, try await present().notices())
    while true {
      try await Task.sleep(for: Self.followInterval)
      let recording = try await present()
      let notices = try await recording.notices()
      for line in notices where !shown.contains(line) { notice(line) }
      shown = notices
      let covered = try await recording.forEachPage(ChangeQuery(filter, after: position)) {
        if !$0.isEmpty { try await receive($0, recording) }
        return true
      }
      position = max(position, covered)
    }
  }
}
