import JSONDocument

extension JSONValue {
  /// Edits the metadata, in place unless another value shares it.
  mutating func editMetadata(_ change: (inout JSONObject) -> Void) {
    var metadata = self["metadata"]?.objectValue ?? [:]
    self["metadata"] = .null  // Releases the tree's reference.
    change(&metadata)
    self["metadata"] = .object(metadata)
  }

  /// Removes the metadata that a client cannot set on a create, and empty fields.
  mutating func dropSystemMetadata() {
    editMetadata { metadata in
      metadata.editAll { name, value in
        !Self.systemMetadata.contains(name) && !Self.isEmptyMetadata(name, value)
      }
    }
  }

  /// Removes empty metadata fields, as `omitempty` does.
  mutating func dropEmptyMetadata() {
    guard let metadata = self["metadata"]?.objectValue,
      metadata.contains(where: Self.isEmptyMetadata)
    else { return }
    editMetadata { $0.editAll { !Self.isEmptyMetadata($0, $1) } }
  }

  /// Replaces the empty lists at `paths` with `null`. Field management sees them before that.
  mutating func nullify(emptyLists paths: [[String]]) {
    for path in paths where at(path: path) == [] { set(.null, path: path[...]) }
  }

  private static let systemMetadata: Set<String> = [
    "selfLink", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields", "uid",
    "creationTimestamp",
  ]

  private static func isEmptyMetadata(_ name: String, _ value: JSONValue) -> Bool {
    switch value {
    case .null: true
    case .array(let values): values.isEmpty
    case .object(let members): members.isEmpty
    case .string(let text): text.isEmpty
    case .int(let number): number == 0 && name == "generation"
    default: false
    }
  }
}
