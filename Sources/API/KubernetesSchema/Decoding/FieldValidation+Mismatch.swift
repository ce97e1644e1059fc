import JSONDocument
import KubernetesCore

extension FieldValidation.Walker {
  func mismatch(_ value: JSONValue, _ typeName: String) -> FieldValidation.TypeMismatch {
    FieldValidation.TypeMismatch(
      message: "json: cannot unmarshal \(value.typeName) into Go value of type "
        + Self.goName(typeName), path: "")
  }

  /// `json: cannot unmarshal number into Go struct field ConfigMap.data of type string`
  ///
  /// - Parameter shown: the path without keys of maps, which Go does not name.
  static func mismatch(
    _ value: JSONValue, expected: FieldType, owner: TypeInfo, path: String, shown: String,
    _ catalogue: Catalogue
  ) -> FieldValidation.TypeMismatch {
    var found = value.typeName
    if isInteger(expected, catalogue) {
      // Go quotes the number where it only doesn't fit.
      if value.doubleValue != nil { found = "number \(literal(value))" }
    }
    let place = removingIndices(shown)
    let field = place.split(separator: ".").last ?? ""
    return FieldValidation.TypeMismatch(
      message: "json: cannot unmarshal \(found) into Go struct field \(owner.shortName).\(place) "
        + "of type \(goType(expected, named: name(of: field, in: owner), catalogue))", path: path)
  }

  private static func isInteger(_ type: FieldType, _ catalogue: Catalogue) -> Bool {
    switch type {
    case .integer: true
    case .type(let id): catalogue.type(id).special == .intOrString
    default: false
    }
  }

  private static func name(of field: Substring, in owner: TypeInfo) -> String? {
    GoTypeNames.ofFields["\(owner.shortName).\(field)"]
  }

  /// A number as it was written, as far as it is known: whole ones that are no integers had a point, or
  /// are too large.
  private static func literal(_ value: JSONValue) -> String {
    guard case .double(let number) = value, number == number.rounded() else { return value.text }
    return GoNumber.fixed(number, places: Int64(exactly: number) == nil ? 0 : 1)
  }

  /// Go names the members on the way, without positions in lists.
  private static func removingIndices(_ path: String) -> String {
    var result = ""
    var depth = 0
    for character in path {
      if character == "[" {
        depth += 1
      } else if character == "]" {
        depth -= 1
      } else if depth == 0 {
        result.append(character)
      }
    }
    return result
  }

  static func goName(_ typeName: String) -> String {
    typeName.split(separator: ".").suffix(2).joined(separator: ".")
  }

  /// - Parameter name: what upstream calls the type of the field, or of the elements of its list.
  private static func goType(_ type: FieldType, named name: String? = nil, _ catalogue: Catalogue)
    -> String
  {
    switch type {
    case .string: name ?? "string"
    case .bytes: "[]uint8"
    case .boolean: "bool"
    case .integer(let bits): "int\(bits)"
    case .number: "float64"
    case .list(let element): "[]\(goType(element, named: name, catalogue))"
    case .map(let element): name ?? "map[string]\(goType(element, catalogue))"
    case .type(let id): goName(catalogue.type(id).name)
    }
  }
}
