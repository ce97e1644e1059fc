import JSONDocument
import KubernetesCore

/// Values in the form in which upstream holds them, as its messages show them: every member is written,
/// even if it is empty, by its name in Go and in the order of its declaration.
package enum HeldForm {
  private struct Member: Sendable {
    var name: String
    /// Its name in the API.
    var source: String
    /// Nil where the API has it elsewhere.
    var type: FieldType?
    /// What is written where nothing was given.
    var empty: JSONValue = .null
    /// An object that is written as if it had been given without members.
    var isAlwaysThere = false
    /// Whether it is left out where it is empty.
    var isOptional = false
    /// Whether its own members stand in its place.
    var isOpen = false
  }

  /// By the position of the type in the catalogue.
  private static let members: [Int: [Member]] = {
    let catalogue = Catalogue.shared
    var members: [Int: [Member]] = [:]
    var package = ""
    for line in declarations.split(separator: "\n") {
      let words = line.split(separator: " ").map(String.init)
      if words[0].hasPrefix("%") {
        package = String(words[0].dropFirst())
      } else if let type = catalogue.type("\(package).\(words[0])") {
        members[type.id.index] = words.dropFirst().map { member($0, of: type, catalogue) }
      }
    }
    return members
  }()

  private static func member(_ word: String, of type: TypeInfo, _ catalogue: Catalogue) -> Member {
    let parts = word.split(separator: ":").map(String.init)
    let mark = word.last { "*=+".contains($0) }
    let name = parts[0].filter { !"*=+".contains($0) }
    let wanted = (parts.count > 1 ? parts[1] : name).filter { !"*=+".contains($0) }
    let field = type.fields.first { $0.name.lowercased() == wanted.lowercased() }
    var member = Member(name: name, source: field?.name ?? wanted, type: field?.type)
    member.isOpen = mark == "+"
    member.isAlwaysThere = mark == "="
    member.isOptional = name.first?.isLowercase == true && mark != "="
    if mark != "*" { member.empty = zero(field?.type, catalogue) }
    return member
  }

  private static func zero(_ type: FieldType?, _ catalogue: Catalogue) -> JSONValue {
    switch type {
    case .string: ""
    case .boolean: false
    case .integer, .number: 0
    case .type(let id):
      switch catalogue.type(id).special {
      case .quantity: "0"
      case .intOrString: 0
      default: .null
      }
    default: .null
    }
  }

  /// - Parameter type: with its package, e.g. `core.v1.PodSpec`. Those without a declaration below stay
  ///   as they are.
  package static func of(_ value: JSONValue?, _ type: String) -> JSONValue {
    let packages = type.hasPrefix("meta.") ? "io.k8s.apimachinery.pkg.apis" : "io.k8s.api"
    guard let value, let type = Catalogue.shared.type("\(packages).\(type)") else {
      return value ?? .null
    }
    return held(value, .type(type.id))
  }

  /// A list of what is of the type.
  package static func of(_ values: [JSONValue], _ type: String) -> JSONValue {
    .array(values.map { of($0, type) })
  }

  private static func held(_ value: JSONValue, _ type: FieldType?) -> JSONValue {
    switch (type, value) {
    case (.list(let element)?, .array(let values)):
      return .array(values.map { held($0, element) })
    case (.map(let element)?, .object(let object)):
      let entries = object.map { ($0.key, held($0.value, element)) }
      return .object(JSONObject(entries.sorted { $0.0 < $1.0 }))
    case (.type(let id)?, .object(let object)):
      guard let members = members[id.index] else { return value }
      return .object(held(object, members, isPod: Catalogue.shared.type(id).shortName == "PodSpec"))
    default: return value
    }
  }

  private static func held(_ object: JSONObject, _ members: [Member], isPod: Bool) -> JSONObject {
    let object = isPod ? withNamespaces(object) : object
    var result: JSONObject = [:]
    for member in members {
      let given = object[member.source] ?? (member.isAlwaysThere && isObject(member) ? [:] : nil)
      let value = given.map { held($0, member.type) } ?? member.empty
      if member.isOpen {
        for (name, inner) in value.objectValue ?? [:] { result[name] = inner }
      } else if !member.isOptional || !FieldValidation.Walker.isZero(value) {
        result[member.name] = value
      }
    }
    return result
  }

  private static func isObject(_ member: Member) -> Bool {
    if case .type? = member.type { member.empty.isNull } else { false }
  }

  /// Upstream holds which namespaces a pod shares with its host, or its containers with each other, with
  /// what else there is of its security.
  private static func withNamespaces(_ spec: JSONObject) -> JSONObject {
    var spec = spec
    var context = spec["securityContext"] ?? [:]
    for key in ["hostNetwork", "hostPID", "hostIPC"] { context[key] = spec[key] ?? false }
    for key in ["shareProcessNamespace", "hostUsers"] { context[key] = spec[key] ?? .null }
    spec["securityContext"] = context
    return spec
  }

  /// The difference of two values, as upstream adds it to a message; empty for such as would take long.
  package static func difference(from old: JSONValue?, to new: JSONValue?, _ type: String) -> String {
    "\n" + TextDifference.unified(lines(of(old, type)), lines(of(new, type)))
  }

  /// A value on lines of their own for its members, each a space further in than what it belongs to.
  static func lines(_ value: JSONValue) -> [String] {
    var lines: [String] = []
    append(value, before: "", after: "", depth: 0, to: &lines)
    return lines
  }

  private static func append(
    _ value: JSONValue, before: String, after: String, depth: Int, to lines: inout [String]
  ) {
    let start = String(repeating: " ", count: depth)
    switch value {
    case .array(let elements) where !elements.isEmpty:
      lines.append("\(start)\(before)[")
      for (index, element) in elements.enumerated() {
        append(
          element, before: "", after: index == elements.count - 1 ? "" : ",", depth: depth + 1,
          to: &lines)
      }
      lines.append("\(start)]\(after)")
    case .object(let object) where !object.isEmpty:
      lines.append("\(start)\(before){")
      for (index, member) in object.enumerated() {
        append(
          member.value, before: "\(JSONValue.string(member.key).text): ",
          after: index == object.count - 1 ? "" : ",", depth: depth + 1, to: &lines)
      }
      lines.append("\(start)}\(after)")
    default: lines.append("\(start)\(before)\(value.text)\(after)")
    }
  }
}
