import JSONDocument

/// Compares and names pod templates.
enum PodTemplate {
  /// Whether both make the same pods. The hash label tells ReplicaSets apart, not templates.
  static func equal(_ left: JSONValue, _ right: JSONValue) -> Bool {
    // A ReplicaSet's spec is a copy of its Deployment's, and is most of the template.
    if var left = left.objectValue, var right = right.objectValue, left["spec"] == right["spec"] {
      left["spec"] = nil
      right["spec"] = nil
      return normalized(.object(left)) == normalized(.object(right))
    }
    return normalized(left) == normalized(right)
  }

  static func normalized(_ template: JSONValue) -> JSONValue {
    var template = template
    if template.at("metadata", "labels") != nil {
      template.set(nil, at: "metadata", "labels", DeploymentKeys.podTemplateHash)
    }
    return withoutEmpties(template) ?? [:]
  }

  /// Absent, null and empty mean the same in the API.
  private static func withoutEmpties(_ value: JSONValue) -> JSONValue? {
    switch value {
    case .null: return nil
    case .array(let elements):
      // An element holds its place even if empty.
      return elements.isEmpty ? nil : .array(elements.map { withoutEmpties($0) ?? .null })
    case .object(let object):
      let kept = object.compactMap { key, value in withoutEmpties(value).map { (key, $0) } }
      return kept.isEmpty ? nil : .object(JSONObject(kept))
    case .bool, .int, .double, .string: return value
    }
  }

  /// A name for the template: equal templates give equal names, and a raised `collisions` gives
  /// another one.
  static func hash(_ template: JSONValue, collisions: Int64) -> String {
    NameSuffix.encoded(digest(normalized(template), salt: collisions))
  }

  /// FNV-1a over the canonical JSON.
  static func digest(_ value: JSONValue, salt: Int64) -> UInt32 {
    var hash: UInt32 = 2_166_136_261
    func mix(_ bytes: some Sequence<UInt8>) {
      for byte in bytes { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
    }
    mix(sorted(value).serialized())
    if salt != 0 { mix(String(salt).utf8) }
    return hash
  }

  /// The members of all objects in the order of their names.
  static func sorted(_ value: JSONValue) -> JSONValue {
    switch value {
    case .array(let elements): .array(elements.map(sorted))
    case .object(let object):
      .object(JSONObject(object.sorted { $0.0 < $1.0 }.map { ($0.0, sorted($0.1)) }))
    case .null, .bool, .int, .double, .string: value
    }
  }
}
