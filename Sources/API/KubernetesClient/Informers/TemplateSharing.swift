import JSONDocument
import KubernetesCore

/// Makes the objects of one owner share the subtrees that came from its template. Pure.
///
/// The pods of a ReplicaSet have equal containers, volumes, tolerations and labels, which are most
/// of a parsed pod. Values never change: a subtree is replaced only by an equal one.
struct TemplateSharing: Sendable {
  static let maximumOwners: Int = 4_096

  /// The most recent object of each owner, by the owner's UID.
  private var samples: [String: JSONValue] = [:]

  mutating func share(_ object: JSONValue) -> JSONValue {
    guard let owner = object.at("metadata", "ownerReferences")?[0]?["uid"]?.stringValue else {
      return object
    }
    var object = object
    if let sample = samples[owner] {
      for section in ["metadata", "spec"] {
        guard var members = object[section]?.objectValue, let known = sample[section]?.objectValue
        else { continue }
        var hasChanged = false
        for (name, value) in known where value.arrayValue != nil || value.objectValue != nil {
          guard let own = members[name], !own.isIdentical(to: value), own == value else { continue }
          members[name] = value
          hasChanged = true
        }
        if hasChanged { object[section] = .object(members) }
      }
    } else if samples.count >= Self.maximumOwners {
      samples.removeAll()
    }
    samples[owner] = object
    return object
  }
}
