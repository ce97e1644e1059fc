import Keyspace
import LogHistory

/// Groups the writes that a follower has read into steps, each of which is judged as one change. Pure.
///
/// A step may span many pages. An object is checked once per step, so the cost of a write falls as
/// the write rate rises.
struct StepQueue {
  struct Step {
    /// Oldest first.
    fileprivate(set) var writes: [LoggedEvent] = []
    /// The revision up to which the history is complete with this step.
    fileprivate(set) var through: Revision = 0
    private var bytes: Int = 0

    fileprivate func ends(before write: LoggedEvent) -> Bool {
      guard let start = writes.first?.timeMilliseconds, write.revision > through else {
        return false
      }
      let time = write.timeMilliseconds
      return time - min(time, start) >= stepMilliseconds || bytes >= stepBytes
    }

    fileprivate mutating func add(_ write: LoggedEvent) {
      writes.append(write)
      through = write.revision
      bytes += MemoryLayout<LoggedEvent>.stride + write.value.count
    }
  }

  /// A step ends after this time in the history, or at this size.
  static let stepMilliseconds: UInt64 = 5_000
  static let stepBytes: Int = 4 << 20

  /// The last revision that was read; 0 before the first page.
  private(set) var through: Revision = 0
  /// The caller adds no page while there is one, which bounds the queue.
  private var complete: [Step] = []
  private var open: Step = Step()

  var hasStep: Bool { !complete.isEmpty }

  /// - Parameter last: The revision up to which the page is complete.
  mutating func add(_ page: [LoggedEvent], through last: Revision) {
    for write in page {
      if open.ends(before: write) { complete.append(exchange(&open, with: Step())) }
      open.add(write)
    }
    through = last
  }

  /// Ends the last step, because the history has no further writes. It may be empty.
  mutating func flush() {
    open.through = through
    complete.append(exchange(&open, with: Step()))
  }

  mutating func next() -> Step? { complete.isEmpty ? nil : complete.removeFirst() }
}
