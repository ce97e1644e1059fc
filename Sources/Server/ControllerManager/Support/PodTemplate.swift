import JSONDocument
import KubernetesCore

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

  /// Like `equal`, but compares quantities by value, so that `1Ki` equals `1024`.
  static func semanticallyEqual(_ left: JSONValue, _ right: JSONValue) -> Bool {
    equalByValue(normalized(left), normalized(right), key: "", parent: "")
  }

  static func normalized(_ template: JSONValue) -> JSONValue {
    var template = template
    if template.at("metadata", "labels") != nil {
      template.set(nil, at: "metadata", "labels", DeploymentKeys.podTemplateHash)
    }
    return withoutEmpties(template, path: "") ?? [:]
  }

  /// The objects that are the same empty as absent: upstream's type is not a pointer, or defaulting
  /// adds them. Any other empty object is a value, such as `namespaceSelector: {}`, which selects
  /// all namespaces. The API server drops empty maps.
  private static let impliedObjects: Set<String> = [
    ".metadata", ".metadata.labels", ".metadata.annotations", ".spec", ".spec.securityContext",
    ".spec.containers.resources", ".spec.initContainers.resources",
    ".spec.volumes.ephemeral.volumeClaimTemplate.metadata",
  ]

  /// Removes nulls, empty lists and empty `impliedObjects`.
  private static func withoutEmpties(_ value: JSONValue, path: String) -> JSONValue? {
    switch value {
    case .null: return nil
    case .array(let elements):
      // An element holds its place even if empty.
      return elements.isEmpty
        ? nil : .array(elements.map { withoutEmpties($0, path: path) ?? .null })
    case .object(let object):
      let kept = object.compactMap { key, value -> (String, JSONValue)? in
        switch value {
        case .array, .object: withoutEmpties(value, path: "\(path).\(key)").map { (key, $0) }
        default: value.isNull ? nil : (key, value)
        }
      }
      return kept.isEmpty && impliedObjects.contains(path) ? nil : .object(JSONObject(kept))
    case .bool, .int, .double, .string: return value
    }
  }

  /// The maps whose values are quantities.
  private static let resourceLists: Set<String> = ["limits", "requests", "overhead"]
  /// The other quantities, by the name of their parent.
  private static let quantityFields: [String: String] = [
    "emptyDir": "sizeLimit", "resourceFieldRef": "divisor",
  ]

  private static func equalByValue(
    _ left: JSONValue, _ right: JSONValue, key: String, parent: String
  ) -> Bool {
    switch (left, right) {
    case (.object(let left), .object(let right)):
      return left.count == right.count
        && left.allSatisfy { name, value in
          right[name].map { equalByValue(value, $0, key: name, parent: key) } ?? false
        }
    case (.array(let left), .array(let right)):
      return left.elementsEqual(right) { equalByValue($0, $1, key: key, parent: parent) }
    case (.string(let leftText), .string(let rightText))
    where resourceLists.contains(parent) || quantityFields[parent] == key:
      guard let amount = Quantity(parsing: leftText) else { return left == right }
      return amount == Quantity(parsing: rightText)
    default: return left == right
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
