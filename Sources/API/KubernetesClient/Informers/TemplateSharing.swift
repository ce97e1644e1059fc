import JSONDocument
import KubernetesCore

/// Makes the objects of one owner share the subtrees that came from its template. Pure.
///
/// The pods of a ReplicaSet have equal containers, volumes, tolerations and labels, which are most
/// of a parsed pod. Values never change: a subtree is replaced only by an equal one.
struct TemplateSharing: Sendable {
  static let maximumOwners: Int = 4_096

  /// The most recent object of each owner and the number of its objects, by the owner's UID.
  private var samples: [String: (object: JSONValue, count: Int)] = [:]

  var ownerCount: Int { samples.count }

  mutating func share(_ object: JSONValue) -> JSONValue {
    guard let owner = Self.owner(of: object) else { return object }
    var object = object
    if let sample = samples[owner]?.object {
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
    samples[owner, default: (object, 0)].object = object
    return object
  }

  /// Counts a stored change, and drops the sample of an owner that has no objects left.
  mutating func observe(_ delta: InformerDelta) {
    let (old, new) = (delta.old.flatMap(Self.owner), delta.new.flatMap(Self.owner))
    guard old != new else { return }
    if let new { samples[new]?.count += 1 }
    guard let old, let sample = samples[old] else { return }
    samples[old] = sample.count > 1 ? (sample.object, sample.count - 1) : nil
  }

  private static func owner(of object: JSONValue) -> String? {
    object.at("metadata", "ownerReferences")?[0]?["uid"]?.stringValue
  }
}
