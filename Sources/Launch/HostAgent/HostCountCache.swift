import ChildProcesses
import Supervision
import Synchronization

/// Keeps a large cluster's size across a worker's restarts.
///
/// Without it, workers that restart together would poll at the pace of a small cluster until their
/// first sync, which that load delays.
final class HostCountCache: Sendable {
  /// The pace of the previous run, or the usual one if the file is missing or corrupt.
  let initialPace: PollingPace
  private let path: String
  private let storedPace: Mutex<PollingPace>

  init(directory: String) {
    let path = "\(directory)/host-count"
    let pace = PollingPace(hosts: (try? AtomicFile.read(path)).flatMap { Int($0) } ?? 1)
    self.path = path
    initialPace = pace
    storedPace = Mutex(pace)
  }

  /// Returns the pace for `count` hosts, and stores the count if it changes the pace.
  /// The next call repeats a failed write.
  func record(_ count: Int) -> PollingPace {
    let pace = PollingPace(hosts: count)
    storedPace.withLock { stored in
      if pace != stored, (try? AtomicFile.write(String(count), to: path, mode: 0o600)) != nil {
        stored = pace
      }
    }
    return pace
  }
}
