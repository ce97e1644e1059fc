import JSONDocument

/// Values as Go prints them, since upstream's messages quote them so.
public enum GoFormat {
  /// A value as `%v` prints it.
  public static func text(_ value: JSONValue) -> String {
    switch value {
    case .null: return "<nil>"
    case .bool(let value): return value ? "true" : "false"
    case .int(let value): return String(value)
    case .double(let value): return JSONValue.double(value).text
    case .string(let value): return value
    case .array(let values): return "[" + values.map(text).joined(separator: " ") + "]"
    case .object(let object): return text(object)
    }
  }

  public static func text(_ object: JSONObject) -> String {
    let members = object.sorted { $0.0 < $1.0 }.map { "\($0.0):\(text($0.1))" }
    return "map[" + members.joined(separator: " ") + "]"
  }

  /// A LabelSelector, which has a form of its own.
  public static func text(selector: JSONValue?) -> String {
    let labels = (selector?["matchLabels"]?.objectValue ?? [:]).sorted { $0.0 < $1.0 }
      .map { "\($0.0): \($0.1.stringValue ?? "")," }
    let expressions = (selector?["matchExpressions"]?.arrayValue ?? []).map { expression in
      "LabelSelectorRequirement{Key:\(expression["key"]?.stringValue ?? ""),"
        + "Operator:\(expression["operator"]?.stringValue ?? ""),"
        + "Values:[\(expression.texts("values").joined(separator: " "))],},"
    }
    return "&LabelSelector{MatchLabels:map[string]string{\(labels.joined())},"
      + "MatchExpressions:[]LabelSelectorRequirement{\(expressions.joined())},}"
  }

  /// A value as `%#v` prints it, which is how Go's sources would have it.
  public static func source(_ value: JSONValue) -> String {
    switch value {
    case .null: return "interface {}(nil)"
    case .string(let text): return quoted(text)
    case .array(let values):
      return "[]interface {}{" + values.map(source).joined(separator: ", ") + "}"
    case .object(let object):
      let members = object.sorted { $0.0 < $1.0 }.map { "\(quoted($0.0)):\(source($0.1))" }
      return "map[string]interface {}{" + members.joined(separator: ", ") + "}"
    default: return text(value)
    }
  }

  /// The type of a value as `%T` prints it.
  public static func type(_ value: JSONValue) -> String {
    switch value {
    case .null: "<nil>"
    case .bool: "bool"
    case .int: "int64"
    case .double: "float64"
    case .string: "string"
    case .array: "[]interface {}"
    case .object: "map[string]interface {}"
    }
  }

  /// A string as `%q` prints it.
  public static func quoted(_ text: String) -> String {
    let needsNoEscapes = text.utf8.allSatisfy {
      $0 >= 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\")
    }
    if needsNoEscapes { return "\"" + text + "\"" }
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"": result += "\\\""
      case "\\": result += "\\\\"
      case "\n": result += "\\n"
      case "\t": result += "\\t"
      case "\r": result += "\\r"
      case "\u{07}": result += "\\a"
      case "\u{08}": result += "\\b"
      case "\u{0C}": result += "\\f"
      case "\u{0B}": result += "\\v"
      default:
        if scalar.value < 0x20 || scalar.value == 0x7F {
          result += "\\x" + hexadecimal(scalar, digits: 2)
        } else if isPrinted(scalar) {
          result.unicodeScalars.append(scalar)
        } else if scalar.value < 0x10000 {
          result += "\\u" + hexadecimal(scalar, digits: 4)
        } else {
          result += "\\U" + hexadecimal(scalar, digits: 8)
        }
      }
    }
    return result + "\""
  }

  private static func hexadecimal(_ scalar: Unicode.Scalar, digits: Int) -> String {
    let text = String(scalar.value, radix: 16)
    return String(repeating: "0", count: max(0, digits - text.count)) + text
  }

  /// Whether Go takes a character for one that is seen: of all spaces only the usual one is.
  private static func isPrinted(_ scalar: Unicode.Scalar) -> Bool {
    if scalar.isASCII { return true }
    return switch scalar.properties.generalCategory {
    case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator,
      .paragraphSeparator:
      false
    default: true
    }
  }
}
