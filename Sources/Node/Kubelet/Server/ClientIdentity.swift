import JSONDocument
import KubernetesCore
import X509

/// Who asks a node agent. Pure.
struct ClientIdentity: Sendable, Hashable {
  private static let administrators = "system:masters"

  var name: String
  var uid = ""
  var groups: [String] = []
  var extra: [String: [String]] = [:]

  /// Whether the client is authorized without a SubjectAccessReview. Administrators must reach the
  /// node's containers even when no API server is available.
  var isAdministrator: Bool { groups.contains(Self.administrators) }

  /// Compares every attribute by its bytes, because identities are the keys of cached decisions.
  static func == (left: ClientIdentity, right: ClientIdentity) -> Bool {
    left.review("", "", node: "") == right.review("", "", node: "")
  }

  init(name: String, groups: [String] = []) {
    self.name = name
    self.groups = groups
  }

  /// - Parameter certificate: in DER, and found valid. Its common name is the user, its organizations
  ///   are the groups.
  init?(certificate: [UInt8]) {
    guard let certificate = try? Certificate(derEncoded: certificate) else { return nil }
    name = ""
    for attribute in certificate.subject.flatMap(\.self) {
      guard let value = String(attribute.value) else { continue }
      if attribute.type == .RDNAttributeType.commonName {
        name = value
      } else if attribute.type == .RDNAttributeType.organizationName {
        groups.append(value)
      }
    }
    if name.isEmpty { return nil }
    groups.append("system:authenticated")
  }

  /// - Parameter review: a TokenReview with its answer; nil: the token is no one's.
  init?(review: JSONValue) {
    guard review.at("status", "authenticated")?.boolValue == true,
      let user = review.at("status", "user"), let name = user["username"]?.stringValue
    else { return nil }
    self.name = name
    uid = user["uid"]?.stringValue ?? ""
    groups = user.texts("groups")
    for key in (user["extra"]?.objectValue ?? [:]).keys { extra[key] = user["extra"]?.texts(key) }
  }

  /// Asks whether this client may do what a request needs, of a SubjectAccessReview.
  func review(_ verb: String, _ subresource: String, node: String) -> JSONValue {
    var spec: JSONValue = [
      "resourceAttributes": [
        "verb": .string(verb), "version": "v1", "resource": "nodes",
        "subresource": .string(subresource), "name": .string(node),
      ],
      "user": .string(name), "groups": .array(groups.map { .string($0) }),
    ]
    if !uid.isEmpty { spec["uid"] = .string(uid) }
    if !extra.isEmpty {
      spec["extra"] = .object(
        JSONObject(
          extra.sorted { $0.key < $1.key }.map { key, values in
            (key, JSONValue.array(values.map { .string($0) }))
          }))
    }
    return [
      "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec,
    ]
  }
}
