import JSONDocument

/// Definitions as upstream's messages show them: in the form that it holds them in, in which every
/// member has a name of its own and is written even if it is empty.
enum DefinitionDump {
  /// - Parameter shared: names of members that all versions have in common, which upstream holds
  ///   elsewhere.
  static func version(_ version: JSONValue, shared: Set<String>) -> JSONValue {
    func own(_ name: String) -> JSONValue? {
      guard !shared.contains(name), let value = version[name], !value.isNull else { return nil }
      return value
    }
    return [
      "Name": text(version["name"]), "Served": flag(version["served"]),
      "Storage": flag(version["storage"]), "Deprecated": flag(version["deprecated"]),
      "DeprecationWarning": version["deprecationWarning"] ?? .null,
      "Schema": own("schema").map {
        ["OpenAPIV3Schema": $0["openAPIV3Schema"].map(schema) ?? .null]
      }
        ?? .null,
      "Subresources": own("subresources").map(subresources) ?? .null,
      "AdditionalPrinterColumns": list(own("additionalPrinterColumns")) { column in
        [
          "Name": text(column["name"]), "Type": text(column["type"]),
          "Format": text(column["format"]), "Description": text(column["description"]),
          "Priority": column["priority"] ?? 0, "JSONPath": text(column["jsonPath"]),
        ]
      },
      "SelectableFields": list(own("selectableFields")) { ["JSONPath": text($0["jsonPath"])] },
    ]
  }

  private static func subresources(_ value: JSONValue) -> JSONValue {
    let scale = value["scale"].flatMap { $0.isNull ? nil : $0 }
    return [
      "Status": value["status"] ?? .null,
      "Scale": scale.map { scale in
        [
          "SpecReplicasPath": text(scale["specReplicasPath"]),
          "StatusReplicasPath": text(scale["statusReplicasPath"]),
          "LabelSelectorPath": scale["labelSelectorPath"] ?? .null,
        ]
      } ?? .null,
    ]
  }

  static func rule(_ rule: JSONValue) -> JSONValue {
    [
      "Rule": text(rule["rule"]), "Message": text(rule["message"]),
      "MessageExpression": text(rule["messageExpression"]), "Reason": rule["reason"] ?? .null,
      "FieldPath": text(rule["fieldPath"]), "OptionalOldSelf": rule["optionalOldSelf"] ?? .null,
    ]
  }

  /// Members of a schema with their names in upstream's form, and what becomes of their values.
  private static let members: [(name: String, shown: String, form: Form)] = [
    ("id", "ID", text), ("$schema", "Schema", text), ("$ref", "Ref", given),
    ("description", "Description", text), ("type", "Type", text), ("nullable", "Nullable", flag),
    ("format", "Format", text), ("title", "Title", text), ("default", "Default", given),
    ("maximum", "Maximum", given), ("exclusiveMaximum", "ExclusiveMaximum", flag),
    ("minimum", "Minimum", given), ("exclusiveMinimum", "ExclusiveMinimum", flag),
    ("maxLength", "MaxLength", given), ("minLength", "MinLength", given),
    ("pattern", "Pattern", text), ("maxItems", "MaxItems", given), ("minItems", "MinItems", given),
    ("uniqueItems", "UniqueItems", flag), ("multipleOf", "MultipleOf", given),
    ("enum", "Enum", given), ("maxProperties", "MaxProperties", given),
    ("minProperties", "MinProperties", given), ("required", "Required", given),
    ("items", "Items", items), ("allOf", "AllOf", schemas), ("oneOf", "OneOf", schemas),
    ("anyOf", "AnyOf", schemas), ("not", "Not", { $0.map(schema) ?? .null }),
    ("properties", "Properties", named), ("additionalProperties", "AdditionalProperties", allowed),
    ("patternProperties", "PatternProperties", named), ("dependencies", "Dependencies", needed),
    ("additionalItems", "AdditionalItems", allowed), ("definitions", "Definitions", named),
    ("externalDocs", "ExternalDocs", documents), ("example", "Example", given),
    ("x-kubernetes-preserve-unknown-fields", "XPreserveUnknownFields", given),
    ("x-kubernetes-embedded-resource", "XEmbeddedResource", flag),
    ("x-kubernetes-int-or-string", "XIntOrString", flag),
    ("x-kubernetes-list-map-keys", "XListMapKeys", given),
    ("x-kubernetes-list-type", "XListType", given), ("x-kubernetes-map-type", "XMapType", given),
    ("x-kubernetes-validations", "XValidations", { list($0, rule) }),
  ]

  static func schema(_ schema: JSONValue) -> JSONValue { .object(members(of: schema)) }

  /// - Parameter hidden: which members to leave out, by the names that messages give.
  static func members(of schema: JSONValue, without hidden: Set<String> = []) -> JSONObject {
    var object = JSONObject()
    object.reserveCapacity(members.count)
    for (name, shown, form) in members where !hidden.contains(shown) {
      object[shown] = form(schema[name].flatMap { $0.isNull ? nil : $0 })
    }
    return object
  }

  private typealias Form = @Sendable (JSONValue?) -> JSONValue

  @Sendable private static func given(_ value: JSONValue?) -> JSONValue { value ?? .null }
  @Sendable private static func text(_ value: JSONValue?) -> JSONValue { value ?? "" }
  @Sendable private static func flag(_ value: JSONValue?) -> JSONValue { value ?? false }

  private static func list(_ value: JSONValue?, _ form: (JSONValue) -> JSONValue) -> JSONValue {
    value?.arrayValue.map { .array($0.map(form)) } ?? .null
  }

  @Sendable private static func schemas(_ value: JSONValue?) -> JSONValue { list(value, schema) }

  /// Schemas by name, in the order of their names.
  @Sendable private static func named(_ value: JSONValue?) -> JSONValue {
    named(value, schema)
  }

  private static func named(_ value: JSONValue?, _ form: (JSONValue) -> JSONValue) -> JSONValue {
    guard let members = value?.objectValue else { return .null }
    return .object(
      JSONObject(
        members.map { ($0.0, form($0.1)) }.sorted { $0.0.utf8.lexicographicallyPrecedes($1.0.utf8) }
      ))
  }

  @Sendable private static func items(_ value: JSONValue?) -> JSONValue {
    guard let value else { return .null }
    let isOne = value.objectValue != nil
    return ["Schema": isOne ? schema(value) : .null, "JSONSchemas": schemas(value)]
  }

  @Sendable private static func allowed(_ value: JSONValue?) -> JSONValue {
    guard let value else { return .null }
    let isSchema = value.objectValue != nil
    return ["Allows": isSchema ? true : value, "Schema": isSchema ? schema(value) : .null]
  }

  @Sendable private static func needed(_ value: JSONValue?) -> JSONValue {
    named(value) { entry in
      [
        "Schema": entry.objectValue == nil ? .null : schema(entry),
        "Property": entry.arrayValue == nil ? .null : entry,
      ]
    }
  }

  @Sendable private static func documents(_ value: JSONValue?) -> JSONValue {
    value.map { ["Description": text($0["description"]), "URL": text($0["url"])] } ?? .null
  }
}
