import Dispatch
import Foundation

/// How a process is told to stop.
enum Signals {
  /// Returns at the first SIGTERM or SIGINT. A second one ends the process at once, for what
  /// hangs while it stops.
  static func waitForStop() async {
    _ = await listen().value
  }

  /// Installs the handlers, and returns a task that ends with the first of `numbers` that arrives.
  /// Call it before starting anything that needs cleanup: an earlier signal kills the process.
  static func listen(for numbers: [Int32] = [SIGTERM, SIGINT]) async -> Task<Int32, Never> {
    let installation = DispatchGroup()
    for _ in numbers { installation.enter() }
    let first = Task { await waitForFirst(of: numbers) { installation.leave() } }
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      installation.notify(queue: .global()) { continuation.resume() }
    }
    return first
  }

  /// Returns the first of `numbers` that arrives. A second signal ends the process at once.
  private static func waitForFirst(
    of numbers: [Int32], installed: @escaping @Sendable () -> Void
  ) async -> Int32 {
    signal(SIGPIPE, SIG_IGN)
    // Dispatch installs its handler asynchronously. Ignoring a signal until then would lose it.
    let sources = numbers.map { DispatchSource.makeSignalSource(signal: $0, queue: .global()) }
    let first = await withCheckedContinuation { (continuation: CheckedContinuation<Int32, Never>) in
      let once = Once()
      for (number, source) in zip(numbers, sources) {
        source.setEventHandler {
          if once.claim() { continuation.resume(returning: number) } else { _exit(130) }
        }
        source.setRegistrationHandler { installed() }
        source.resume()
      }
    }
    // A source that nobody holds is cancelled, and then no signal would ever arrive.
    withExtendedLifetime(sources) {}
    return first
  }

  /// Runs `work`, cancels it when the process is told to stop, and ends the process when what is
  /// cancelled has not ended `withinMilliseconds` later.
  ///
  /// - Throws: what `work` throws.
  static func untilStopped(
    withinMilliseconds: Int = 2_000, _ work: @escaping @Sendable () async throws -> Void
  ) async throws {
    let task = await interruptibleTask(work) {
      try? await Task.sleep(for: .milliseconds(withinMilliseconds))
      exit(0)
    }
    do { try await task.value } catch is CancellationError {}
  }

  private final class Once: Sendable {
    private let lock = NSLock()
    nonisolated(unsafe) private var claimed = false  // Touched under the lock only.

    func claim() -> Bool {
      lock.withLock {
        defer { claimed = true }
        return !claimed
      }
    }
  }
}
