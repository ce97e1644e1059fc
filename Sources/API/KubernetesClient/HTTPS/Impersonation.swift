import JSONDocument

/// The identity that requests act as, instead of the one that their credentials prove.
public struct Impersonation: Sendable, Hashable {
  public var user: String
  public var uid: String?
  public var groups: [String]
  public var extra: [String: [String]]

  /// Reads `as`, `as-uid`, `as-groups` and `as-user-extra`; nil if none is set.
  init?(user entry: KubeconfigEntry) throws {
    uid = try entry.string("as-uid")
    groups = try entry.strings("as-groups")
    extra = [:]
    if let mapping = try entry.mapping("as-user-extra") {
      for (key, _) in mapping.value.objectValue ?? [:] { extra[key] = try mapping.strings(key) }
    }
    guard let name = try entry.string("as") else {
      if uid == nil, groups.isEmpty, extra.isEmpty { return nil }
      throw entry.error("as-uid, as-groups and as-user-extra need a user to impersonate; set as")
    }
    user = name
    // A server treats a blank header as absent, and would use the credential's own permissions.
    guard headers.allSatisfy(\.value.isHeaderValue) else {
      throw entry.error(
        "a value of as, as-uid, as-groups or as-user-extra is blank or has a control character")
    }
  }

  var headers: [(name: String, value: String)] {
    var headers = [(name: "Impersonate-User", value: user)]
    if let uid { headers.append(("Impersonate-Uid", uid)) }
    for group in groups { headers.append(("Impersonate-Group", group)) }
    for (key, values) in extra.sorted(by: { $0.key < $1.key }) {
      for value in values {
        headers.append(("Impersonate-Extra-\(ResourcePath.encoded(key))", value))
      }
    }
    return headers
  }
}
