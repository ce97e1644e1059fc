import JSONDocument
import KubernetesCore

final class CertificateSigningRequestStrategy: ResourceStrategy {
  let subresources: [String: Subresource] = [
    "": Subresource(
      scope: .custom { new, old in new = withMetadata(of: new, old) },
      untrackedFields: [["spec"], ["status"]], hasTable: true),
    "approval": Subresource(
      scope: .custom { new, old in restrictToStatus(&new, old: old, isApproval: true) },
      untrackedFields: [["spec"], ["status", "certificate"]]),
    "status": Subresource(
      scope: .custom { new, old in restrictToStatus(&new, old: old, isApproval: false) },
      untrackedFields: [["spec"], ["status", "conditions"]], hasTable: true),
  ]

  /// Records the authenticated user as the requester, whatever the object claims.
  func completeCreate(_ object: inout JSONValue, _ context: RequestContext) {
    let user = context.user.reviewObject
    for field in ["username", "uid", "groups", "extra"] {
      object.set(user[field], at: "spec", field)
    }
  }

  func validate(_ object: JSONValue, _ write: WriteRequest, errors: inout [FieldError]) {
    if write.old == nil { errors += CertificateRequests.errors(of: object) }
  }

  private static func withMetadata(of new: JSONValue, _ old: JSONValue) -> JSONValue {
    var merged = old
    merged["metadata"] = new["metadata"]
    return merged
  }

  /// Takes metadata and conditions from the request.
  ///
  /// Only `status` writes the certificate, and only `approval` changes an approval or a denial.
  private static func restrictToStatus(_ new: inout JSONValue, old: JSONValue, isApproval: Bool) {
    let before = old.at("status", "conditions")?.arrayValue ?? []
    var conditions = new.at("status", "conditions")?.arrayValue ?? []
    var status = old["status"] ?? [:]
    if !isApproval {
      status["certificate"] = new.at("status", "certificate")
      for type in ["Approved", "Denied"] {
        let stored = before.filter { $0["type"]?.stringValue == type }
        let indices = conditions.indices.filter { conditions[$0]["type"]?.stringValue == type }
        // Validation rejects an added or removed condition.
        guard stored.count == indices.count else { continue }
        for (index, condition) in zip(indices, stored) { conditions[index] = condition }
      }
    }
    for index in conditions.indices { addTimestamps(to: &conditions[index], before: before) }
    status["conditions"] = conditions.isEmpty ? nil : .array(conditions)
    new = withMetadata(of: new, old)
    new["status"] = status
  }

  private static func addTimestamps(to condition: inout JSONValue, before: [JSONValue]) {
    let now = JSONValue.string(WallClock.now())
    if condition["lastUpdateTime"]?.isNull ?? true { condition["lastUpdateTime"] = now }
    guard condition["lastTransitionTime"]?.isNull ?? true else { return }
    let same = before.first {
      $0["type"] == condition["type"] && $0["status"] == condition["status"]
    }
    condition["lastTransitionTime"] = same?["lastTransitionTime"] ?? now
  }
}
