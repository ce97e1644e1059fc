import JSONDocument
import KubernetesCore

extension Catalogue {
  static func parseTypes() -> [TypeInfo] {
    var types: [TypeInfo] = []
    var ids: [String: TypeID] = [:]
    types.reserveCapacity(600)
    // Names first, since types refer to each other both ways.
    var pending: [(type: Int, cells: [Substring])] = []
    pending.reserveCapacity(2600)
    for table in CatalogueTables.types {
      var reader = TableReader(table)
      while let cells = reader.next() {
        guard cells.count >= 3 else { continue }
        if cells[0].isEmpty {
          pending.append((types.count - 1, cells))
          continue
        }
        let name = expand(cells[0])
        let id = TypeID(index: types.count)
        ids[name] = id
        var type = TypeInfo(id: id, name: name, special: special(name))
        for kind in cells[2].split(separator: ";") {
          let parts = kind.split(separator: "/", omittingEmptySubsequences: false)
          guard parts.count == 3 else { continue }
          type.kinds.append(
            TypeInfo.GroupVersionKind(
              group: String(parts[0]), version: String(parts[1]), kind: String(parts[2])))
        }
        types.append(type)
      }
    }
    for (position, cells) in pending where cells.count >= 5 && position >= 0 {
      var field = FieldInfo(
        name: String(cells[1]), type: fieldType(cells[2], ids),
        protobufPath: cells[3].split(separator: ".").compactMap { Int($0) })
      for marker in cells[4].split(separator: ";") { apply(marker, to: &field) }
      types[position].positions.set(field.name, types[position].fields.count)
      types[position].protobuf.insert(
        types[position].fields.count, at: field.protobufPath[...])
      types[position].fields.append(field)
    }
    return types
  }

  private static func expand(_ name: Substring) -> String {
    guard name.first == "%" else { return String(name) }
    for entry in CatalogueTables.prefixes where name.hasPrefix(entry.mark) {
      return entry.prefix + name.dropFirst(entry.mark.count)
    }
    return String(name)
  }

  private static func special(_ name: String) -> SpecialType? {
    switch name {
    case "io.k8s.apimachinery.pkg.api.resource.Quantity": .quantity
    case "io.k8s.apimachinery.pkg.apis.meta.v1.Time": .time
    case "io.k8s.apimachinery.pkg.apis.meta.v1.MicroTime": .microTime
    case "io.k8s.apimachinery.pkg.util.intstr.IntOrString": .intOrString
    case "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSON",
      "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrArray",
      "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrBool",
      "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrStringArray":
      .any
    case "io.k8s.apimachinery.pkg.runtime.RawExtension",
      "io.k8s.apimachinery.pkg.apis.meta.v1.FieldsV1":
      .anyObject
    default: nil
    }
  }

  private static func fieldType(_ text: Substring, _ ids: [String: TypeID]) -> FieldType {
    if text.hasPrefix("[]") { return .list(fieldType(text.dropFirst(2), ids)) }
    if text.hasPrefix("map:") { return .map(fieldType(text.dropFirst(4), ids)) }
    switch text {
    case "string": return .string
    case "string:byte": return .bytes
    case "boolean": return .boolean
    case "integer:int32": return .integer(bits: 32)
    case "integer:int64": return .integer(bits: 64)
    case "number:double": return .number
    default:
      let name = expand(text)
      guard let id = ids[name] else {
        preconditionFailure("the catalogue tables refer to unknown type \(name)")
      }
      return .type(id)
    }
  }

  private static func apply(_ marker: Substring, to field: inout FieldInfo) {
    let value = String(marker.dropFirst())
    switch marker.first {
    case "!": field.required = true
    case "l": field.listType = ListType(rawValue: value)
    case "k": field.listMapKeys = value.split(separator: ",").map(String.init)
    case "m": field.mapType = value
    case "s": field.patchStrategies = value.split(separator: ",").map(String.init)
    case "p": field.mergeKey = value
    case "d": field.defaultValue = try? JSONValue(parsing: value)
    default: preconditionFailure("the catalogue tables contain unknown marker \(marker)")
    }
  }
}
