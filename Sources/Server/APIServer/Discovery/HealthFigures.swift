import MetricFamilies
import Synchronization

/// What came of the checks of the server's health, for who counts how long it was well.
final class HealthFigures: Sendable {
  private struct Check: Hashable, Comparable {
    var name: String
    /// `healthz`, `livez` or `readyz`.
    var kind: String

    static func < (left: Check, right: Check) -> Bool {
      (left.name, left.kind) < (right.name, right.kind)
    }
  }

  private struct Result {
    var isHealthy = false
    var successes = 0
    var errors = 0
  }

  /// As many as there are checks.
  private let state = Mutex<[Check: Result]>([:])

  func count(_ name: String, of kind: String, isHealthy: Bool) {
    state.withLock { results in
      var result = results[Check(name: name, kind: kind)] ?? Result()
      result.isHealthy = isHealthy
      if isHealthy { result.successes += 1 } else { result.errors += 1 }
      results[Check(name: name, kind: kind)] = result
    }
  }

  private var sorted: [(check: Check, result: Result)] {
    state.withLock { $0.map { ($0.key, $0.value) } }.sorted { $0.0 < $1.0 }
  }

  var results: MetricFamily {
    var family = MetricFamily(
      "kubernetes_healthcheck", .gauge, "1 if the latest health check succeeded, otherwise 0.")
    for (check, result) in sorted {
      family.add(result.isHealthy ? 1 : 0, ["name": check.name, "type": check.kind])
    }
    return family
  }

  var counts: MetricFamily {
    var family = MetricFamily(
      "kubernetes_healthchecks_total", .counter, "Health checks by result."
    )
    for (check, result) in sorted {
      for (status, count) in [("error", result.errors), ("success", result.successes)]
      where count > 0 {
        family.add(count, ["name": check.name, "status": status, "type": check.kind])
      }
    }
    return family
  }
}
