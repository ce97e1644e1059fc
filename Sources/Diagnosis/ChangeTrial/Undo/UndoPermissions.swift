import ClusterChecks
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Asks the cluster whether the user may undo a write.
actor UndoPermissions {
  enum Write: Sendable {
    case creation, update, deletion

    /// The undo needs one verb of each list.
    fileprivate var verbs: [[String]] {
      switch self {
      case .creation: [["get"], ["delete"]]
      case .update: [["get"], ["update", "patch"]]
      case .deletion: [["create"]]
      }
    }
  }

  private static let reviews: GroupVersionResource = GroupVersionResource(
    group: "authorization.k8s.io", version: "v1", resource: "selfsubjectaccessreviews")

  private let client: HTTPSClient
  private var decisions: [Subject: [String: Bool]] = [:]

  init(client: HTTPSClient) { self.client = client }

  /// Returns a verb that the undo needs and the user lacks.
  func missingVerb(toUndo write: Write, of subject: Subject) async throws -> String? {
    for verbs in write.verbs where try await !allows(anyOf: verbs, subject) { return verbs.last }
    return nil
  }

  private func allows(anyOf verbs: [String], _ subject: Subject) async throws -> Bool {
    // A role that lists names allows only those.
    for scope in [subject.collection, subject] {
      for verb in verbs where try await allows(verb, scope) { return true }
    }
    return false
  }

  private func allows(_ verb: String, _ subject: Subject) async throws -> Bool {
    if let known = decisions[subject]?[verb] { return known }
    let resource = subject.resource.prefix { $0 != "." }
    let attributes: JSONValue = [
      "verb": .string(verb), "resource": .string(String(resource)),
      "group": .string(String(subject.resource.dropFirst(resource.count + 1))),
      "namespace": .string(subject.namespace), "name": .string(subject.name),
    ]
    let review: JSONValue = [
      "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
      "spec": ["resourceAttributes": attributes],
    ]
    let result = try await client.create(Self.reviews, namespace: nil, object: review)
    let isAllowed = result.at("status", "allowed") == true
    decisions[subject, default: [:]][verb] = isAllowed
    return isAllowed
  }
}
