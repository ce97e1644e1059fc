import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

extension APIStatus {
  /// The answer to a patch whose result is not of the object's type.
  static func invalidPatch(leaving object: JSONValue, _ detail: String) -> APIStatus {
    .invalid(
      kind: "", group: "", name: "",
      errors: [.invalid("patch", .string(object.text), detail)])
  }

  /// With the members in the order in which Go writes a map, as which upstream patches an object.
  static func invalidPatch(leavingMap object: JSONValue, _ detail: String) -> APIStatus {
    guard let members = object.objectValue else { return invalidPatch(leaving: object, detail) }
    let sorted = JSONObject(members.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 })
    return invalidPatch(leaving: .object(sorted), detail)
  }
}

/// A change to an object in one of the forms that the API takes.
public enum ObjectPatch: Sendable {
  case json(JSONValue)
  case merge(JSONValue)
  case strategicMerge(JSONValue)
  /// Server-side apply: what the caller wants to own.
  case apply(JSONValue, force: Bool)

  package func apply(
    to current: JSONValue, info: ResourceInfo, catalogue: Catalogue, context: RequestContext
  ) throws(APIStatus) -> JSONValue {
    var object = current
    do throws(PatchError) {
      switch self {
      case .json(let patch): object = try JSONPatch.apply(patch, to: object)
      case .merge(let patch): object = MergePatch.apply(patch, to: object)
      case .strategicMerge(let patch):
        object = try StrategicMergePatch.apply(
          GoConversion.withWholeNumbers(patch), to: object, typeName: info.typeName,
          catalogue: catalogue)
        // Such a patch is one of the type's own fields.
        for name in ["kind", "apiVersion"] {
          if let value = patch[name], let problem = GoConversion.problem(ofText: value) {
            throw PatchError.invalidResult(value: GoFormat.text(patch), detail: problem)
          }
          object[name] = current[name]
        }
      case .apply: preconditionFailure("configurations are applied by Registry.apply")
      }
    } catch {
      throw APIStatus(error, kind: info.kind, group: info.group, name: object.meta.name)
    }
    guard object.objectValue != nil else {
      throw .badRequest("the patch result is not an object")
    }
    let patched = object
    do throws(APIStatus) {
      try FieldChecks.apply(
        to: &object, info: info, stored: current, problems: context.patchProblems, context: context,
        isPatched: true)
    } catch {
      guard error.code == 400 else { throw error }
      // What a patch leaves is no longer what somebody sent: the patch is invalid, not the body.
      let start = FieldValidation.decodingFailure(of: info)
      let problem = error.message.hasPrefix(start) ? error.message.dropFirst(start.count) : ""
      let detail = problem.isEmpty ? error.message : String(problem)
      if case .strategicMerge(let patch) = self {
        throw APIStatus(
          PatchError.invalidResult(
            value: GoFormat.text(patch), detail: GoConversion.problem(ofReading: detail)))
      }
      throw .invalidPatch(leaving: shown(patched, info), detail)
    }
    return object
  }

  /// A patched object as messages show it: with members in the order of their names wherever the
  /// patch reaches, as upstream has these as maps.
  private func shown(_ object: JSONValue, _ info: ResourceInfo) -> JSONValue {
    if info.custom != nil { return object.sortedByKeys }
    guard case .json(let operations) = self else {
      if case .merge(let patch) = self { return Self.sorted(object, along: patch) }
      return object
    }
    var result = Self.sorted(object, along: [:])
    // The order is worth the effort for a few.
    for operation in (operations.arrayValue ?? []).prefix(32) {
      let tokens = JSONPointer(parsing: operation["path"]?.stringValue ?? "")?.tokens ?? []
      let tree = tokens.dropLast().reversed().reduce(JSONValue.object([:])) { .object([$1: $0]) }
      result = Self.sorted(result, along: tree)
    }
    return result
  }

  private static func sorted(_ value: JSONValue, along patch: JSONValue) -> JSONValue {
    switch (value, patch) {
    case (.object(let members), .object(let changes)):
      return .object(
        JSONObject(
          members.map { name, member in
            (name, changes[name].map { sorted(member, along: $0) } ?? member)
          }.sorted { $0.0 < $1.0 }))
    case (.array(var elements), .object(let changes)):
      for (name, change) in changes {
        guard let index = Int(name), elements.indices.contains(index) else { continue }
        elements[index] = sorted(elements[index], along: change)
      }
      return .array(elements)
    default: return value
    }
  }
}
