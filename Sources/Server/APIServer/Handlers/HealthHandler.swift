import ConnectionSupport
import HTTPServing
import Keyspace
import KubernetesCore
import Synchronization

/// Serves `/healthz`, `/livez`, `/readyz` and their individual checks.
final class HealthHandler: Sendable {
  let results: HealthFigures = HealthFigures()
  private let store: any EventStore
  private let servingTLS: Reloading<ServingTLS>
  private let warnings: @Sendable () -> [String]
  private let bootstrapped: Atomic<Bool> = Atomic(false)

  /// - Parameter warnings: Faults that fail no check; verbose responses list them.
  init(
    store: any EventStore, servingTLS: Reloading<ServingTLS>,
    warnings: @escaping @Sendable () -> [String]
  ) {
    self.warnings = warnings
    self.store = store
    self.servingTLS = servingTLS
  }

  /// Whether the bootstrap objects exist.
  var isBootstrapped: Bool { bootstrapped.load(ordering: .acquiring) }

  func markBootstrapped() { bootstrapped.store(true, ordering: .releasing) }

  /// Runs the checks of a path.
  func checks(for segments: [String]) async -> [(name: String, failure: String?)] {
    var checks: [(name: String, failure: String?)] = [("ping", nil), ("log", nil)]
    // Clients know the store's check as `etcd`. A restart does not restore a quorum, so liveness
    // includes it only on request.
    if segments[0] != "livez" || segments.dropFirst() == ["etcd"] {
      checks.append(("etcd", await storeFailure()))
    }
    if segments[0] != "livez" {
      checks.append(
        (
          "poststarthook/bootstrap",
          isBootstrapped ? nil : "the bootstrap objects have not been created yet"
        ))
      checks.append(("serving-certificate", servingTLS.current.readinessFailure))
    }
    return checks
  }

  func respond(_ path: PathRequest) async -> HTTPResponse {
    let (segments, request) = (path.segments, path.http)
    let checks = await checks(for: segments)
    if segments.count > 1 {
      let name = segments.dropFirst().joined(separator: "/")
      guard let check = checks.first(where: { $0.name == name }) else {
        return .pageNotFound
      }
      guard let failure = check.failure else { return HTTPResponse(text: "ok") }
      return HTTPResponse(
        text: "internal server error: \(failure)\n", status: .internalServerError)
    }
    let excluded = request.query.all("exclude")
    let counted = checks.filter { !excluded.contains($0.name) }
    for check in counted {
      results.count(check.name, of: segments[0], isHealthy: check.failure == nil)
    }
    let isHealthy = counted.allSatisfy { $0.failure == nil }
    guard request.query["verbose"] != nil || !isHealthy else { return HTTPResponse(text: "ok") }
    var text = ""
    for check in checks {
      if excluded.contains(check.name) {
        text += "[+]\(check.name) excluded: ok\n"
      } else if check.failure != nil {
        // This path is public. The check's own path, which needs authorization, gives the reason.
        text += "[-]\(check.name) failed: reason withheld\n"
      } else {
        text += "[+]\(check.name) ok\n"
      }
    }
    for warning in warnings() { text += "warn: \(warning)\n" }
    let unknown = Set(excluded).subtracting(checks.map(\.name)).sorted()
    if !unknown.isEmpty {
      text +=
        "warn: some health checks cannot be excluded: no matches for "
        + unknown.map(GoFormat.quoted).joined(separator: ",") + "\n"
    }
    text += "\(segments[0]) check \(isHealthy ? "passed" : "failed")\n"
    return HTTPResponse(text: text, status: isHealthy ? .ok : .internalServerError)
  }

  private func storeFailure() async -> String? {
    do {
      _ = try await store.barrier()
      return nil
    } catch {
      return "\(error)"
    }
  }
}
