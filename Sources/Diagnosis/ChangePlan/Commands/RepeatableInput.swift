import ChildProcesses
import Glibc
import Synchronization

/// Gives each run of a command the same standard input.
///
/// It reads only as fast as a run does, because the pipe of a CI job may never end.
public final class RepeatableInput: Sendable {
  private struct State {
    var bytes: [UInt8] = []
    var hasEnded: Bool = false
  }

  private static let limit: Int = 64 << 20
  private static let chunkBytes: Int = 4_096
  static let limitMessage: String =
    "standard input exceeds \(limit >> 20) MiB, and cannot be repeated; pass --no-plan"

  private let state: Mutex<State> = Mutex(State())

  /// A terminal counts as empty, so that no run waits for an answer.
  public init() { state.withLock { $0.hasEnded = isatty(STDIN_FILENO) == 1 } }

  /// Whether a run may have got only a part.
  var isTruncated: Bool { state.withLock { $0.bytes.count > Self.limit } }

  /// Returns a descriptor that has the input from its start. The caller closes it.
  func open() throws(HomeError) -> Int32 {
    var ends: [Int32] = [-1, -1]
    guard pipe(&ends) == 0 else { throw AtomicFile.failure("a pipe", AtomicFile.reason(errno)) }
    for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
    OwnThread.run { [output = ends[1]] in self.feed(output) }
    return ends[0]
  }

  private func feed(_ output: Int32) {
    defer { close(output) }
    var offset = 0
    while let chunk = chunk(at: offset) {
      if chunk.isEmpty {
        // An error of the output means that the run has ended.
        var polls = [pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0), pollfd()]
        polls[1].fd = output
        _ = poll(&polls, 2, 200)
        guard polls[1].revents == 0 else { return }
        continue
      }
      let written = write(output, chunk, chunk.count)
      guard written >= 0 || errno == EINTR else { return }
      offset += max(0, written)
    }
  }

  /// Returns nil at the end, and nothing while the input has no more yet.
  private func chunk(at offset: Int) -> [UInt8]? {
    state.withLock { state in
      var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
      if offset == state.bytes.count, !state.hasEnded, poll(&input, 1, 0) > 0 {
        var buffer = [UInt8](repeating: 0, count: Self.chunkBytes)
        let count = read(STDIN_FILENO, &buffer, buffer.count)
        state.bytes += buffer.prefix(max(0, count))
        state.hasEnded =
          count == 0 || count < 0 && errno != EINTR && errno != EAGAIN
          || state.bytes.count > Self.limit
      }
      guard offset < state.bytes.count || !state.hasEnded else { return nil }
      return Array(state.bytes[offset...].prefix(Self.chunkBytes))
    }
  }
}
