import JSONDocument

/// How upstream fits a tree of values to a type, which is laxer in numbers than reading a text, and
/// which words what does not fit in its own way.
public enum GoConversion {
  /// Numbers such as `2.0` fit where whole ones are asked for.
  public static func withWholeNumbers(_ value: JSONValue) -> JSONValue {
    // Most have none: these stay the trees that they are.
    hasDoubles(value) ? converted(value) : value
  }

  private static func hasDoubles(_ value: JSONValue) -> Bool {
    switch value {
    case .double: true
    case .array(let elements): elements.contains(where: hasDoubles)
    case .object(let members): members.values.contains(where: hasDoubles)
    default: false
    }
  }

  private static func converted(_ value: JSONValue) -> JSONValue {
    switch value {
    case .double(let number): Int64(exactly: number).map { .int($0) } ?? value
    case .array(let elements): .array(elements.map(converted))
    case .object(let members):
      .object(JSONObject(members.map { ($0.0, converted($0.1)) }))
    default: value
    }
  }

  /// Why a value is no text.
  public static func problem(ofText value: JSONValue) -> String? {
    switch value {
    case .string, .null: nil
    case .int: "cannot convert int64 to string"
    default: "unrecognized type: string"
    }
  }

  /// Rewords what a decoder says of a text, e.g. "json: cannot unmarshal string into Go struct field
  /// DeploymentSpec.spec.replicas of type int32".
  public static func problem(ofReading message: String) -> String {
    if message.hasPrefix("illegal base64") { return "error decoding from json: \(message)" }
    let start = "json: cannot unmarshal "
    guard message.hasPrefix(start), let into = message.firstRange(of: " into Go "),
      let of = message.firstRange(of: " of type ")
    else { return message }
    let given = message[..<into.lowerBound].dropFirst(start.count)
    let type = GoTypeNames.plain(String(message[of.upperBound...]))
    let isFraction = given.hasPrefix("number ") && given.contains { ".eE".contains($0) }
    let kind =
      switch given {
      case "string", "bool": String(given)
      case "array": "slice"
      case "object": "map"
      default: isFraction ? "float64" : "int64"
      }
    switch type {
    case "string" where kind == "int64": return "cannot convert int64 to string"
    case "int32", "int64", "uint8", "uint16", "uint32":
      return given.hasPrefix("number")
        ? "cannot convert \(kind) to \(type)" : "unrecognized type: \(type)"
    case "string", "bool", "float64": return "unrecognized type: \(type)"
    case "v1.Time", "v1.MicroTime": return "\(start)\(given) into Go value of type string"
    case "intstr.IntOrString": return "\(start)\(given) into Go value of type int32"
    default:
      if type.hasPrefix("[]") { return "cannot restore slice from \(kind)" }
      if type.hasPrefix("map[") { return "cannot restore map from \(kind)" }
      return "cannot restore struct from: \(kind)"
    }
  }
}
