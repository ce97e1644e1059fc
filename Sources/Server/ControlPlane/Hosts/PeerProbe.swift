import AdaptiveTimeout
import ClusterConfiguration
import HostEnrollment
import KubernetesClient
import Synchronization

/// Checks another server on behalf of all hosts that watch this one.
final class PeerProbe: Sendable {
  private static let interval: Duration = .seconds(1)
  /// An inspection also follows each failure.
  private static let checksPerInspection: Int = 4

  /// The time by which the next pass is expected; nil before the first.
  private let nextPass: Mutex<ContinuousClock.Instant?> = Mutex(nil)
  private let task: Mutex<Task<Void, Never>?> = Mutex(nil)

  /// Runs until `cancel`.
  ///
  /// - Parameter accepts: Returns whether hosts may use a server that describes itself so.
  init(
    _ address: HostPort, watches: HostWatches,
    accepts: @escaping @Sendable (AuthorityResponse) -> Bool
  ) {
    let running = Task(executorPreference: watches.executor) { [self] in
      guard let client = HostService.client(of: address) else { return }
      defer { client.shutDown() }
      var passes = 0
      let limit = HostService.probeTimeout.maximum
      var gap = AdaptiveTimeout(minimum: Int(Self.interval / .milliseconds(1)), maximum: limit)
      repeat {
        let start = ContinuousClock.now
        let response = try? await client.raw(
          method: "GET", path: "/readyz", timeoutMilliseconds: limit)
        var isUsable = response?.status == 200
        if isUsable, passes.isMultiple(of: Self.checksPerInspection) {
          let body = try? await client.raw(method: "GET", path: Wire.authorityPath).body
          isUsable =
            (try? Wire.decode(AuthorityResponse.self, from: body ?? [])).map(accepts) == true
        }
        passes = isUsable ? passes + 1 : 0
        if isUsable {
          gap.observe(Int((.now - start) / .milliseconds(1)))
          nextPass.withLock { $0 = .now + .milliseconds(gap.value) }
        }
      } while await watches.tick(Self.interval)
    }
    task.withLock { $0 = running }
  }

  func cancel() { task.withLock { $0.take() }?.cancel() }

  /// Returns whether the server has passed a check, and the next pass is at most `delay` overdue.
  func passes(tolerating delay: Duration) -> Bool {
    nextPass.withLock { $0 }.map { .now <= $0 + delay } ?? false
  }
}
