import EventStore
import Keyspace
import LogHistory
import Synchronization

/// The history in a replica's data directory, whether its server runs or not.
///
/// It shows the state as of opening or the last `refresh`, and never changes the directory.
public final class DirectoryHistory: RefreshableHistoryStore {
  public let directory: String
  /// Findings from opening, such as an incomplete last write.
  public let notes: [String]

  private static let queue: BlockingQueue = BlockingQueue(label: "taffrail.history.open")

  /// Whether a running server keeps the projection current, so that the log needs no replay.
  private let isLive: Bool
  private let current: Mutex<ProjectionSession>

  /// Opens the projection and replays the entries that only the log holds. Blocks on the disk.
  ///
  /// - Throws: `LogToolError` if `directory` is not a data directory or is too corrupt to read.
  public convenience init(directory: String) throws {
    let history = try Self.replay(directory)
    self.init(
      ProjectionSession(reader: history.reader, directory: directory, replayed: history),
      directory: directory, notes: history.notes, isLive: false)
  }

  private init(_ session: ProjectionSession, directory: String, notes: [String], isLive: Bool) {
    self.directory = directory
    self.notes = notes
    self.isLive = isLive
    current = Mutex(session)
  }

  /// Opens the readable directory with the newest revision, off the cooperative pool.
  public static func open(furthestOf directories: [String]) async throws -> DirectoryHistory {
    try await queue.run { try furthest(of: directories) }
  }

  /// Opens the directory of a running server, once its projection holds `revision`.
  public static func live(directory: String, revision: Revision, timeout: Duration) async throws
    -> DirectoryHistory
  {
    let deadline = ContinuousClock.now + timeout
    while let session = try? await queue.run({ try liveSession(directory) }) {
      if session.newestRevision >= revision {
        return DirectoryHistory(session, directory: directory, notes: [], isLive: true)
      }
      guard ContinuousClock.now < deadline else { break }
      try await Task.sleep(for: .milliseconds(20))
    }
    return try await open(furthestOf: [directory])
  }

  private static func furthest(of directories: [String]) throws -> DirectoryHistory {
    var best: DirectoryHistory?
    var failure: (any Error)?
    for directory in directories {
      do {
        let history = try DirectoryHistory(directory: directory)
        if best.map({ $0.session.newestRevision < history.session.newestRevision }) ?? true {
          best = history
        }
      } catch {
        failure = error
      }
    }
    if let best { return best }
    throw failure ?? LogToolError("no server data directory found; name one with --data")
  }

  public var session: ProjectionSession { current.withLock { $0 } }

  public func openHistory() -> any HistorySession { session }

  public func refresh() async throws {
    let session = try await Self.queue.run { [directory, isLive] in
      if isLive { return try Self.liveSession(directory) }
      let history = try Self.replay(directory)
      return ProjectionSession(reader: history.reader, directory: directory, replayed: history)
    }
    current.withLock { $0 = session }
  }

  /// Returns the directory as the log commands read it.
  public func source(showsSecrets: Bool) -> any LogSource {
    StoreLogSource(store: self, access: UnrestrictedAccess(showsSecrets: showsSecrets))
  }

  private static func replay(_ directory: String) throws -> FolderHistory {
    do { return try FolderHistory.open(directory) } catch {
      throw LogToolError(error, in: directory)
    }
  }

  private static func liveSession(_ directory: String) throws -> ProjectionSession {
    do {
      return ProjectionSession(
        reader: try HistoryReader(path: "\(directory)/projection.sqlite"), directory: directory)
    } catch {
      throw LogToolError(error, in: directory)
    }
  }
}
