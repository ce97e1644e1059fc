import ChildProcesses
import LogTools
import Synchronization

/// Keeps the journal, whose unsent messages are the webhook's queue.
final class AlertStore: Sendable {
  static let capacity: Int = 1_000

  private let path: String?
  private let lock: FileLock?
  private let note: @Sendable (String) -> Void
  private let state: Mutex<(journal: IncidentJournal, hasFailed: Bool)>

  var journal: IncidentJournal { state.withLock(\.journal) }

  /// - Parameter path: Nil to keep it in memory.
  init(path: String?, scope: String, note: @escaping @Sendable (String) -> Void) throws {
    var (journal, lock): (IncidentJournal, FileLock?) = (IncidentJournal(), nil)
    if let path {
      journal = try IncidentJournal(path: path)
      lock = try FileLock.attempt(path: path + ".lock")
      guard lock != nil else {
        throw LogToolError(
          "another process uses \(path); stop it, or pass another file with --state")
      }
      guard ["", scope].contains(journal.scope) else {
        throw LogToolError(
          TerminalText.escaped(
            "\(path) has the incidents of \(journal.scope); pass another file with --state"))
      }
    }
    journal.scope = scope
    (self.path, self.lock, self.note) = (path, lock, note)
    state = Mutex((journal, false))
  }

  /// A failure to write is reported once, and the alerts continue.
  func update(_ change: (inout IncidentJournal) -> Void) {
    state.withLock { state in
      change(&state.journal)
      if state.journal.unsent.count > Self.capacity {
        state.journal.unsent = state.journal.unsent.suffix(Self.capacity)
        note("\(Self.capacity) messages wait for the webhook; dropped the oldest.")
      }
      do {
        try path.map(state.journal.write)
        state.hasFailed = false
      } catch {
        if !state.hasFailed {
          note("Cannot save the incidents: \(error). A restart may repeat alerts.")
        }
        state.hasFailed = true
      }
    }
  }
}
