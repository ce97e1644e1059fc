import Dispatch

/// A task executor outside the cooperative thread pool, for loops that a busy pool must not delay.
///
/// Start the loop with `Task(executorPreference:)`. `Task.sleep` fires on the pool, so the loop
/// must wait with `sleep(milliseconds:)`.
public final class DedicatedExecutor: TaskExecutor {
  /// A serial queue gets a thread of its own whenever it has work.
  private let queue: DispatchQueue

  public init(label: String) { queue = DispatchQueue(label: label, qos: .userInteractive) }

  public func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
  }

  /// Suspends the task. Throws if it is cancelled.
  public func sleep(milliseconds: Int64) async throws(CancellationError) {
    let hasFired = AwaitableState(false)
    schedule(afterMilliseconds: milliseconds) { hasFired.update { $0 = true } }
    guard await hasFired.wait(until: { $0 }) != nil else { throw CancellationError() }
  }

  func schedule(afterMilliseconds delay: Int64, _ work: @escaping @Sendable () -> Void) {
    queue.asyncAfter(deadline: .now() + .milliseconds(Int(delay)), execute: work)
  }
}
