import KubernetesAPI
import TLSCredentials

// Whether the server lives, and may be asked.
extension RequestDispatcher {
  func health(_ segments: [String], _ request: APIRequest) async -> APIResponse {
    var checks: [(name: String, failure: String?)] = [("ping", nil), ("log", nil)]
    // Clients ask for the store by this name. A server whose store has no majority is not the better for
    // being started again, so whether it lives does not hang on that unless it is asked for.
    if segments[0] != "livez" || segments.dropFirst() == ["etcd"] {
      checks.append(("etcd", await storeFailure()))
    }
    if segments[0] != "livez" {
      checks.append(
        (
          "poststarthook/bootstrap",
          isStarted ? nil : "the bootstrap objects have not been created yet"
        ))
      checks.append(("serving-certificate", servingTLS.current.readinessFailure))
    }
    if segments.count > 1 {
      let name = segments.dropFirst().joined(separator: "/")
      guard let check = checks.first(where: { $0.name == name }) else {
        return Self.pageNotFound
      }
      guard let failure = check.failure else { return APIResponse(text: "ok") }
      return APIResponse(
        text: "internal server error: \(failure)\n", status: .internalServerError)
    }
    let excluded = request.query.all("exclude")
    let counted = checks.filter { !excluded.contains($0.name) }
    for check in counted {
      healthFigures.count(check.name, of: segments[0], isHealthy: check.failure == nil)
    }
    let isHealthy = counted.allSatisfy { $0.failure == nil }
    guard request.query["verbose"] != nil || !isHealthy else { return APIResponse(text: "ok") }
    var text = ""
    for check in checks {
      if excluded.contains(check.name) {
        text += "[+]\(check.name) excluded: ok\n"
      } else if check.failure != nil {
        // Everybody may ask here. Why is told at the check's own path, to who may read that.
        text += "[-]\(check.name) failed: reason withheld\n"
      } else {
        text += "[+]\(check.name) ok\n"
      }
    }
    let strangers = Set(excluded).subtracting(checks.map(\.name)).sorted()
    if !strangers.isEmpty {
      text +=
        "warn: some health checks cannot be excluded: no matches for "
        + strangers.map(GoFormat.quoted).joined(separator: ",") + "\n"
    }
    text += "\(segments[0]) check \(isHealthy ? "passed" : "failed")\n"
    return APIResponse(text: text, status: isHealthy ? .ok : .internalServerError)
  }

  private func storeFailure() async -> String? {
    do {
      _ = try await registry.store.barrier()
      return nil
    } catch {
      return "\(error)"
    }
  }
}
