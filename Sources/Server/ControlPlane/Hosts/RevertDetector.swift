import Foundation
import HostEnrollment
import Keyspace
import Logging
import Synchronization

/// Learns from the hosts' marks that the store was reverted to a snapshot, and schedules the expiry
/// of all watches.
final class RevertDetector: Sendable {
  private let store: any ServerStore
  private let logger: Logger
  private let process: String = UUID().uuidString
  private let startRevision: Revision?
  private let schedule: Mutex<ExpirySchedule> = Mutex(ExpirySchedule())

  /// Call it before the server accepts writes.
  init(store: any ServerStore, logger: Logger) async {
    self.store = store
    self.logger = logger
    let isAlone = await store.hostMembers(registered: [])?.membership?.voters == [store.memberID]
    startRevision = isAlone ? try? await store.base.barrier() : nil
  }

  var mark: StoreMark {
    StoreMark(
      serverID: Int(clamping: store.memberID), process: process,
      revision: store.base.current().revision)
  }

  /// Returns the mark for a host, and whether the store has lost the revision of its previous one.
  ///
  /// - Precondition: The request has made a linearizable read.
  func exchange(_ earlier: StoreMark?, of host: String) -> (mark: StoreMark, isReverted: Bool) {
    let mark = mark
    guard let earlier, mark.hasLost(earlier, startRevision: startRevision) else {
      return (mark, false)
    }
    let isFirst = schedule.withLock { $0.record(lost: earlier.revision, by: host) }
    if isFirst {
      logger.warning(
        """
        host \(host) has seen revision \(earlier.revision), which this store has lost, so its disk \
        was reverted; all watches end, and their clients relist
        """)
    }
    return (mark, true)
  }

  /// Returns true once for each time that the watches must expire.
  func takeDueExpiry() -> Bool {
    let revision = store.base.current().revision
    return schedule.withLock { $0.takeDue(revision: revision, now: .now) }
  }
}
