import JSONDocument
import KubernetesSchema

extension OpenAPI {
  /// Converts a CRD's structural schema to its published form, by kube-apiserver's rules.
  struct CustomSchema {
    let dialect: Dialect

    static let typeMembers: JSONObject = [
      "apiVersion": [
        "type": "string",
        "description": "APIVersion defines the group and version of the object's schema.",
      ],
      "kind": ["type": "string", "description": "Kind of this object."],
    ]

    private static let preservesUnknownFields: String = "x-kubernetes-preserve-unknown-fields"
    private static let junctors: [String] = ["allOf", "anyOf", "oneOf"]
    private static let intOrString: JSONValue = [["type": "integer"], ["type": "string"]]

    /// Keywords that are copied unless they are false, empty or null.
    private static let copied: Set<String> = [
      "type", "format", "title", "description", "nullable", "pattern", "enum", "required",
      "maximum", "exclusiveMaximum", "minimum", "exclusiveMinimum", "multipleOf", "maxLength",
      "minLength", "maxItems", "minItems", "uniqueItems", "maxProperties", "minProperties",
      preservesUnknownFields, "x-kubernetes-embedded-resource", "x-kubernetes-int-or-string",
      "x-kubernetes-list-map-keys", "x-kubernetes-list-type", "x-kubernetes-map-type",
      "x-kubernetes-validations",
    ]

    /// Returns the schema of a whole object.
    func root(_ source: JSONValue) -> JSONValue {
      // kubectl rejects every field that a v2 schema with properties does not list.
      guard source.objectValue != nil, dialect == .v3 || source[Self.preservesUnknownFields] != true
      else { return ["type": "object"] }
      var schema = convert(source, depth: 0)
      addObjectMembers(to: &schema)
      return .object(schema)
    }

    /// Returns a described reference. OpenAPI 3.0 ignores the siblings of `$ref`.
    func reference(to name: String, _ description: String) -> JSONValue {
      let target = JSONValue.string(dialect.references + name)
      return dialect == .v2
        ? ["description": .string(description), "$ref": target]
        : ["description": .string(description), "allOf": [["$ref": target]]]
    }

    private func convert(_ source: JSONValue, depth: Int) -> JSONObject {
      // Validation stops at this depth, so deeper schemas may be malformed.
      guard depth < StructuralSchema.maximumDepth else {
        return [Self.preservesUnknownFields: true]
      }
      var schema = Self.keywords(of: source)
      func child(_ value: JSONValue) -> JSONValue { .object(convert(value, depth: depth + 1)) }
      let isOpaque =
        dialect == .v2
        && (source["nullable"] == true || source[Self.preservesUnknownFields] == true)
      if !isOpaque, let items = source["items"], items.objectValue != nil {
        schema["items"] = child(items)
      }
      if !isOpaque, let properties = source["properties"]?.objectValue, !properties.isEmpty {
        schema["properties"] = .object(JSONObject(properties.map { ($0, child($1)) }))
      }
      if let additional = source["additionalProperties"], !additional.isNull {
        schema["additionalProperties"] =
          additional.boolValue == nil ? child(additional) : additional
      }
      if dialect == .v2 {
        Self.restrictToV2(&schema, source: source)
      } else {
        if let value = source["default"], !value.isNull { schema["default"] = value }
        for name in Self.junctors {
          guard let children = source[name]?.arrayValue, !children.isEmpty else { continue }
          schema[name] = .array(children.map(child))
        }
        if let not = source["not"], not.objectValue != nil { schema["not"] = child(not) }
        Self.unfoldIntOrString(&schema)
      }
      if schema["x-kubernetes-embedded-resource"] == true,
        dialect == .v3 || schema[Self.preservesUnknownFields] != true
      {
        addObjectMembers(to: &schema)
        let required = schema["required"]?.arrayValue ?? []
        let added: [JSONValue] = ["kind", "apiVersion"]
        schema["required"] = .array(required + added.filter { !required.contains($0) })
      }
      return schema
    }

    /// Returns the keywords that hold no subschema and mean the same in both dialects.
    private static func keywords(of source: JSONValue) -> JSONObject {
      var schema: JSONObject = [:]
      for (name, value) in source.objectValue ?? [:] where !value.isNull {
        let isEmpty = value == false || value == "" || value.arrayValue?.isEmpty == true
        if copied.contains(name) && !isEmpty || name == "example" { schema[name] = value }
      }
      // Both specifications require the URL.
      if source.at("externalDocs", "url")?.stringValue?.isEmpty == false {
        schema["externalDocs"] = source["externalDocs"]
      }
      return schema
    }

    /// Removes constraints that would make kubectl reject the document or a valid object.
    private static func restrictToV2(_ schema: inout JSONObject, source: JSONValue) {
      let isArrayWithoutItems = schema["type"] == "array" && schema["items"] == nil
      let isOpenObject = schema["type"] == "object" && schema[preservesUnknownFields] == true
      if schema["nullable"] == true || isArrayWithoutItems || isOpenObject { schema["type"] = nil }
      schema["nullable"] = nil
      // kubectl treats a null field as missing.
      let properties = schema["properties"] == nil ? nil : source["properties"]
      let required = (schema["required"]?.arrayValue ?? []).filter {
        properties?[$0.stringValue ?? ""]?["nullable"] != true
      }
      let hasNullableValues = source.at("additionalProperties", "nullable") == true
      schema["required"] = required.isEmpty || hasNullableValues ? nil : .array(required)
    }

    /// Spells out `x-kubernetes-int-or-string` for clients that do not know the extension.
    private static func unfoldIntOrString(_ schema: inout JSONObject) {
      guard schema["x-kubernetes-int-or-string"] == true, schema["anyOf"] != intOrString,
        schema["allOf"]?[0]?["anyOf"] != intOrString
      else { return }
      if schema["anyOf"] == nil {
        schema["anyOf"] = intOrString
      } else {
        let first: JSONValue = ["anyOf": intOrString]
        schema["allOf"] = .array([first] + (schema["allOf"]?.arrayValue ?? []))
      }
    }

    private func addObjectMembers(to schema: inout JSONObject) {
      var properties = schema["properties"]?.objectValue ?? [:]
      for (name, member) in Self.typeMembers { properties[name] = member }
      properties["metadata"] = reference(to: OpenAPI.objectMeta, Descriptions.objectMetadata)
      schema["properties"] = .object(properties)
    }
  }
}
