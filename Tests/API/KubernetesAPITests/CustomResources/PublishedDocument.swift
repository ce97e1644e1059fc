import JSONDocument
import Testing

@testable import KubernetesSchema

/// Reads OpenAPI documents as clients do: by the keywords of the two specifications, the rules of
/// kubectl's model parser and the messages of `openapi.v2` and `openapi.v3`.
struct PublishedDocument {
  let isV2: Bool

  private static let commonFields: String =
    "multipleOf maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern "
    + "maxItems minItems uniqueItems maxProperties minProperties required enum"

  /// The fields of the `Schema` messages, starting at number 1.
  private static let v2Fields: [String] =
    ("$ref format title description default \(commonFields) additionalProperties type items allOf "
    + "properties discriminator readOnly xml externalDocs example x-").split(separator: " ").map(
      String.init)
  private static let v3Fields: [String] =
    ("nullable discriminator readOnly writeOnly xml externalDocs example deprecated title "
    + "\(commonFields) type allOf oneOf anyOf not items properties additionalProperties default "
    + "description format x-").split(separator: " ").map(String.init)

  private var fieldNames: [String] { isV2 ? Self.v2Fields : Self.v3Fields }

  func schemas(of document: JSONValue) -> JSONObject {
    (isV2 ? document["definitions"] : document.at("components", "schemas"))?.objectValue ?? [:]
  }

  // MARK: JSON

  /// Returns the references in `value` that do not resolve.
  func danglingReferences(in value: JSONValue, schemas: JSONObject) -> [String] {
    if let target = value["$ref"]?.stringValue {
      let prefix = isV2 ? "#/definitions/" : "#/components/schemas/"
      return target.hasPrefix(prefix) && schemas.contains(String(target.dropFirst(prefix.count)))
        ? [] : [target]
    }
    let children = value.arrayValue ?? value.objectValue.map { Array($0.values) } ?? []
    return children.flatMap { danglingReferences(in: $0, schemas: schemas) }
  }

  /// Returns the reasons for which a client would reject a schema.
  func errors(in schema: JSONValue, at path: String) -> [String] {
    guard let members = schema.objectValue else { return ["\(path): not an object"] }
    if members["$ref"] != nil {
      let allowed = isV2 ? ["$ref", "description"] : ["$ref"]
      return members.keys.allSatisfy(allowed.contains) ? [] : ["\(path): $ref has siblings"]
    }
    var reasons = members.keys.filter { !$0.hasPrefix("x-") && !fieldNames.contains($0) }
    let type = members["type"]
    let types: [JSONValue] = ["object", "array", "string", "integer", "number", "boolean"]
    if let type, !types.contains(type) { reasons.append("unknown type") }
    if type == "array", members["items"] == nil { reasons.append("array without items") }
    if let docs = members["externalDocs"], docs["url"] == nil { reasons.append("no url") }
    for name in ["required", "enum", "allOf", "anyOf", "oneOf"] where members[name] == [] {
      reasons.append("empty \(name)")
    }
    if isV2, members["properties"] == [:] { reasons.append("kubectl would reject every field") }
    var children: [(String, JSONValue)] = (members["properties"]?.objectValue ?? [:]).map {
      ($0, $1)
    }
    for name in ["items", "not", "additionalProperties"] {
      guard let child = members[name], name != "additionalProperties" || child.boolValue == nil
      else { continue }
      children.append((name, child))
    }
    for name in ["allOf", "anyOf", "oneOf"] {
      children += (members[name]?.arrayValue ?? []).map { (name, $0) }
    }
    return reasons.map { "\(path): \($0)" }
      + children.flatMap { errors(in: $1, at: "\(path).\($0)") }
  }

  // MARK: Protobuf

  private typealias Bytes = ArraySlice<UInt8>

  /// Returns the path names and the decoded schemas whose name has a prefix.
  func decode(_ bytes: [UInt8], schemaPrefix: String) throws -> (
    paths: [String], schemas: JSONObject
  ) {
    let paths = try messages(bytes[...], isV2 ? 8 : 4).flatMap { try messages($0, isV2 ? 2 : 1) }
    var lists = try messages(bytes[...], isV2 ? 9 : 5)
    if !isV2 { lists = try lists.flatMap { try messages($0, 1) } }
    var schemas: JSONObject = [:]
    for entry in try lists.flatMap({ try messages($0, 1) }) {
      let name = try text(entry, 1)
      guard name.hasPrefix(schemaPrefix) else { continue }
      #expect(!schemas.contains(name))
      schemas[name] = try schemaOrReference(try only(entry, 2))
    }
    return (try paths.map { try text($0, 1) }, schemas)
  }

  /// Returns a JSON schema as its protobuf form can express it: v3 has only scalar defaults.
  func expressible(_ schema: JSONValue) -> JSONValue {
    var schema = schema
    if !isV2, let value = schema["default"], value.objectValue != nil || value.arrayValue != nil {
      schema["default"] = .null
    }
    for name in ["items", "not", "additionalProperties"] {
      if let child = schema[name], child.objectValue != nil { schema[name] = expressible(child) }
    }
    if let properties = schema["properties"]?.objectValue {
      schema["properties"] = .object(JSONObject(properties.map { ($0, expressible($1)) }))
    }
    return schema
  }

  private func messages(_ bytes: Bytes, _ wanted: Int) throws -> [Bytes] {
    var reader = ProtobufReader(bytes)
    var found: [Bytes] = []
    while let (number, value) = try reader.next() {
      if number == wanted, case .bytes(let message) = value { found.append(message) }
    }
    return found
  }

  private func only(_ bytes: Bytes, _ number: Int) throws -> Bytes {
    let found = try messages(bytes, number)
    try #require(found.count == 1)
    return found[0]
  }

  private func text(_ bytes: Bytes, _ number: Int) throws -> String {
    String(decoding: try only(bytes, number), as: UTF8.self)
  }

  private func any(_ bytes: Bytes) throws -> JSONValue {
    let yaml = try text(bytes, 2)
    let isPrintable = yaml.unicodeScalars.allSatisfy {
      $0.value >= 0x20 && !(0x7F...0x9F).contains($0.value) && !(0xFFFE...0xFFFF).contains($0.value)
    }
    #expect(isPrintable, "YAML parsers reject \(yaml)")
    return try JSONValue(parsing: yaml)
  }

  private func schemaOrReference(_ bytes: Bytes) throws -> JSONValue {
    if isV2 { return try schema(bytes) }
    guard let reference = try messages(bytes, 2).first else {
      return try schema(try only(bytes, 1))
    }
    return ["$ref": .string(try text(reference, 1))]
  }

  private func scalar(_ value: ProtobufReader.Value?, isBoolean: Bool) throws -> JSONValue {
    switch value {
    case .varint(let number): isBoolean ? .bool(number != 0) : .int(Int64(bitPattern: number))
    case .fixed64(let bits):
      try JSONValue(parsing: JSONValue.double(Double(bitPattern: bits)).serialized())
    case .bytes(let bytes): .string(String(decoding: bytes, as: UTF8.self))
    case .fixed32, nil: .null
    }
  }

  private func schema(_ bytes: Bytes) throws -> JSONValue {
    var schema: JSONValue = [:]
    var reader = ProtobufReader(bytes)
    while let (number, value) = try reader.next() {
      try #require(number <= fieldNames.count)
      let name = fieldNames[number - 1]
      func append(_ element: JSONValue) {
        schema[name] = .array((schema[name]?.arrayValue ?? []) + [element])
      }
      guard case .bytes(let message) = value else {
        schema[name] = try scalar(
          value, isBoolean: name.hasPrefix("exclusive") || name == "nullable")
        continue
      }
      var inner = ProtobufReader(message)
      switch name {
      case "x-": schema[try text(message, 1)] = try any(try only(message, 2))
      case "required": append(try scalar(value, isBoolean: false))
      case "enum": append(try any(message))
      case "allOf", "anyOf", "oneOf": append(try schemaOrReference(message))
      case "not": schema[name] = try self.schema(message)
      case "example": schema[name] = try any(message)
      case "default":
        schema[name] =
          isV2 ? try any(message) : try scalar(try inner.next()?.value, isBoolean: true)
      case "type" where isV2: schema[name] = .string(try text(message, 1))
      case "items": schema[name] = try schemaOrReference(try only(message, 1))
      case "externalDocs": schema[name] = ["url": .string(try text(message, 2))]
      case "additionalProperties":
        schema[name] =
          try messages(message, 1).first.map(schemaOrReference)
          ?? scalar(try inner.next()?.value, isBoolean: true)
      case "properties":
        let entries = try messages(message, 1).map {
          (try text($0, 1), try schemaOrReference(try only($0, 2)))
        }
        schema[name] = .object(JSONObject(entries))
      default: schema[name] = try scalar(value, isBoolean: false)
      }
    }
    return schema
  }
}
