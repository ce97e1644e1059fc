import AdaptiveTimeout
import Synchronization

/// The time for one attempt of a kind of call, which follows etcd's latency.
///
/// It starts at `EtcdClient.attemptTimeout`. The cap lies above etcd's own timeout of 7 seconds.
final class AttemptTimeout: Sendable {
  private let milliseconds: Mutex<AdaptiveTimeout> = Mutex(
    AdaptiveTimeout(minimum: Int(EtcdClient.attemptTimeout / .milliseconds(1)), maximum: 8_000))

  /// Runs an attempt that enforces the timeout which it is given, and learns from the outcome.
  func measuring<Response>(_ attempt: (Duration) async throws -> Response) async throws -> Response
  {
    let (given, start) = (milliseconds.withLock { $0.value }, ContinuousClock.now)
    do {
      let response = try await attempt(.milliseconds(given))
      let elapsed = Int((ContinuousClock.now - start) / .milliseconds(1))
      milliseconds.withLock { $0.observe(elapsed) }
      return response
    } catch {
      if ContinuousClock.now - start >= .milliseconds(given) {
        // Concurrent attempts that expire together double it once.
        milliseconds.withLock { if $0.value <= given { $0.expire() } }
      }
      throw error
    }
  }
}
