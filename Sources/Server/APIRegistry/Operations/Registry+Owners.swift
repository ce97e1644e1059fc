import JSONDocument

extension Registry {
  /// Leaves owners out that are named twice, and says so.
  ///
  /// - Parameter isAfterAdmission: whether admission had its say already, as of a patch.
  func uniteOwners(
    of object: inout JSONValue, _ context: RequestContext, isAfterAdmission: Bool = false
  ) {
    guard let owners = object.at("metadata", "ownerReferences")?.arrayValue, owners.count > 1 else {
      return
    }
    var seen: Set<JSONValue> = []
    var kept: [JSONValue] = []
    var repeated: [String] = []
    for owner in owners {
      if seen.insert(owner).inserted {
        kept.append(owner)
      } else {
        repeated.append(owner["uid"]?.stringValue ?? "")
      }
    }
    guard !repeated.isEmpty else { return }
    object.set(.array(kept), at: "metadata", "ownerReferences")
    context.warnings.add(
      ".metadata.ownerReferences contains duplicate entries"
        + (isAfterAdmission ? " after mutating admission happens" : "")
        + "; API server dedups owner references in 1.20+, and may reject such requests as early as "
        + "1.24; please fix your requests; duplicate UID(s) observed: "
        + repeated.joined(separator: ", "))
  }
}
