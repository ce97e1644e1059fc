import JSONDocument

/// The schema of a CRD with `spec.preserveUnknownFields`, which only an import can bring.
enum LegacySchema {
  /// Returns a schema that validates the same values and keeps unknown fields at every level.
  static func withoutPruning(_ schema: JSONValue) -> JSONValue {
    guard schema.objectValue != nil else { return schema }
    var result = schema
    result["x-kubernetes-preserve-unknown-fields"] = true
    for key in ["items", "additionalProperties"] { result[key] = schema[key].map(withoutPruning) }
    for (name, property) in schema["properties"]?.objectValue ?? [:] {
      result["properties"]?[name] = withoutPruning(property)
    }
    return result
  }
}
