import ChangeOwners
import GitHistory
import JSONDocument
import KubernetesCore

extension TargetObject {
  /// Returns the other field managers from which a server-side apply of the target would take a
  /// field; none unless `manager` applies the object. Pure.
  func rivals(of manager: String) -> [String] {
    guard let present, let target, let resource = ObjectReference(key: key)?.resource else {
      return []
    }
    let entries = present.meta.managedFields.filter { $0.subresource != "status" }
    guard entries.contains(where: { $0.manager == manager && $0.operation == "Apply" }) else {
      return []
    }
    let edits = FieldEdit.all(
      from: Manifest.content(of: target, resource: resource),
      to: Manifest.content(of: present, resource: resource)
    ).filter { $0.old != nil }
    return entries.filter { entry in
      entry.manager != manager && edits.contains { Self.owns($0.path[...], in: entry.fieldsV1) }
    }.map(\.manager)
  }

  /// Any element of a list stands for the one that the path names.
  private static func owns(_ path: ArraySlice<String>, in fields: JSONValue?) -> Bool {
    guard let members = fields?.objectValue else { return false }
    guard let first = path.first, !members.isEmpty else { return true }
    return members.contains { key, value in
      (key == "f:" + first || key.hasPrefix("k:")) && owns(path.dropFirst(), in: value)
    }
  }
}
