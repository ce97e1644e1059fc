import JSONDocument
import KubernetesSchema

extension OpenAPI {
  /// Turns types of the catalogue into schemas.
  struct Schemas {
    let dialect: Dialect
    let catalogue: Catalogue

    /// All types that some types lead to, themselves included, sorted by name.
    static func reachable(from roots: [TypeID], _ catalogue: Catalogue) -> [TypeID] {
      var seen = Set(roots)
      var pending = Array(seen)
      while let id = pending.popLast() {
        for field in catalogue.type(id).fields {
          if let next = field.type.typeID, seen.insert(next).inserted { pending.append(next) }
        }
      }
      return seen.sorted { catalogue.type($0).name < catalogue.type($1).name }
    }

    func definitions(from roots: [TypeID]) -> JSONObject {
      var definitions: JSONObject = [:]
      for id in Self.reachable(from: roots, catalogue) {
        let type = catalogue.type(id)
        definitions[type.name] = schema(of: type)
      }
      return definitions
    }

    private func schema(of type: TypeInfo) -> JSONValue {
      let description = JSONValue.string(Descriptions.type(type))
      switch type.special {
      case .time, .microTime:
        return ["description": description, "type": "string", "format": "date-time"]
      case .quantity:
        return dialect == .v2
          ? ["description": description, "type": "string"]
          : [
            "description": description,
            "oneOf": [["type": "string"], ["type": "number"]],
          ]
      case .intOrString:
        return dialect == .v2
          ? ["description": description, "type": "string", "format": "int-or-string"]
          : [
            "description": description, "format": "int-or-string",
            "oneOf": [["type": "integer"], ["type": "string"]],
          ]
      case .any: return ["description": description]
      case .anyObject: return ["description": description, "type": "object"]
      case nil: break
      }
      var schema: JSONObject = ["description": description]
      let required = type.fields.filter(\.required).map { JSONValue.string($0.name) }
      if !required.isEmpty { schema["required"] = .array(required) }
      schema["type"] = "object"
      var properties: JSONObject = [:]
      if !type.kinds.isEmpty {
        for name in ["apiVersion", "kind"] where type.field(name) == nil {
          properties[name] = [
            "description": .string(Descriptions.field(name, of: type)), "type": "string",
          ]
        }
      }
      for field in type.fields { properties[field.name] = self.schema(of: field, in: type) }
      if !properties.isEmpty { schema["properties"] = .object(properties) }
      if Catalogue.isAtomic(type) { schema["x-kubernetes-map-type"] = "atomic" }
      if let union = Self.unions[type.packagedName] { schema["x-kubernetes-unions"] = [union] }
      if !type.kinds.isEmpty {
        schema["x-kubernetes-group-version-kind"] = .array(
          type.kinds.map {
            [
              "group": .string($0.group), "kind": .string($0.kind),
              "version": .string($0.version),
            ]
          })
      }
      return .object(schema)
    }

    private func schema(of field: FieldInfo, in type: TypeInfo) -> JSONValue {
      var schema: JSONObject = [
        "description": .string(Descriptions.field(field.name, of: type))
      ]
      let values = enumeration(of: field.name, in: type)
      let shape: JSONObject = self.schema(of: field.type, wrapped: true, values: values)
      for (key, value) in shape { schema[key] = value }
      if dialect == .v3 { schema["default"] = self.defaultValue(of: field, in: type) }
      if let listType = field.listType {
        schema["x-kubernetes-list-type"] = .string(listType.rawValue)
      }
      if !field.listMapKeys.isEmpty {
        schema["x-kubernetes-list-map-keys"] = .array(field.listMapKeys.map(JSONValue.string))
      }
      if let mapType = field.mapType { schema["x-kubernetes-map-type"] = .string(mapType) }
      if let mergeKey = field.mergeKey {
        schema["x-kubernetes-patch-merge-key"] = .string(mergeKey)
      }
      if !field.patchStrategies.isEmpty {
        schema["x-kubernetes-patch-strategy"] = .string(
          field.patchStrategies.joined(separator: ","))
      }
      return .object(schema)
    }

    /// Objects that are no pointers are there though nothing is in them.
    private func defaultValue(of field: FieldInfo, in type: TypeInfo) -> JSONValue? {
      if let value = field.defaultValue { return value }
      guard let position = catalogue.position(of: field.name, in: type.id),
        case .object? = Emission.shared.fields[type.id.index][position].fill
      else { return nil }
      return [:]
    }

    /// The schema of what a list or a map holds.
    private func elements(_ type: FieldType, values: JSONValue?) -> JSONValue {
      var isObject = false
      if case .type(let id) = type { isObject = catalogue.type(id).special == nil }
      var schema = schema(of: type, wrapped: isObject, values: values)
      guard dialect == .v3 else { return .object(schema) }
      switch type {
      case .type where isObject: schema["default"] = [:]
      case .string: schema["default"] = ""
      case .boolean: schema["default"] = false
      case .integer, .number: schema["default"] = 0
      default: break
      }
      return .object(schema)
    }

    /// - Parameters:
    ///   - wrapped: a reference gets siblings, which OpenAPI 3 allows only in `allOf`.
    ///   - values: what a text may be, here or in the elements.
    private func schema(of type: FieldType, wrapped: Bool, values: JSONValue? = nil) -> JSONObject {
      switch type {
      case .string:
        guard let values else { return ["type": "string"] }
        return ["type": "string", "enum": values]
      case .bytes: return ["type": "string", "format": "byte"]
      case .boolean: return ["type": "boolean"]
      case .integer(let bits): return ["type": "integer", "format": .string("int\(bits)")]
      case .number: return ["type": "number", "format": "double"]
      case .list(let element):
        return ["type": "array", "items": elements(element, values: values)]
      case .map(let element):
        return ["type": "object", "additionalProperties": elements(element, values: values)]
      case .type(let id):
        let reference: JSONValue = [
          "$ref": .string(dialect.references + catalogue.type(id).name)
        ]
        if wrapped, dialect == .v3 { return ["allOf": [reference]] }
        return reference.objectValue ?? [:]
      }
    }
  }
}
