import JSONDocument
import KubernetesCore
import KubernetesSchema

extension CustomResource {
  /// Fits an object that was sent to its schema: type and metadata are checked, unknown fields go.
  func prune(_ object: inout JSONValue) -> FieldValidation.Findings {
    var findings = FieldValidation.Findings()
    guard object.objectValue != nil else {
      findings.mismatch = FieldValidation.TypeMismatch(
        message: "json: cannot unmarshal \(object.typeName) into Go value of type "
          + "map[string]interface {}", path: "")
      return findings
    }
    if let schema { findings.unknown = schema.prune(&object, isRoot: true) }
    do throws(FieldValidation.TypeMismatch) {
      let unknown = try StructuralSchema.normalizeMetadata(&object, schema, isRoot: true).sorted()
      // Those of the object's own metadata are told first, those of objects in it last.
      findings.unknown.insert(contentsOf: unknown.filter { $0.hasPrefix("metadata.") }, at: 0)
      findings.unknown += unknown.filter { !$0.hasPrefix("metadata.") }
    } catch {
      findings.mismatch = error
    }
    return findings
  }

  func applyDefaults(to object: inout JSONValue) { schema?.applyDefaults(to: &object) }

  /// What is wrong with an object in which a configuration leaves nulls where none may be: unlike those
  /// that are sent otherwise, they are not taken for members that are not there.
  public func problemsOfNulls(in object: JSONValue, old: JSONValue?) -> [FieldError] {
    guard let schema, StructuralSchema.hasNull(object) else { return [] }
    var filled = object
    schema.fillDefaults(in: &filled)
    let errors = validate(filled, old: old).errors
    return errors.contains { $0.type == .typeInvalid && $0.value == "null" } ? errors : []
  }

  /// An object in this version as it comes from another one: the strategy None, by which versions
  /// differ in name alone. What this version's schema does not know is dropped.
  public func convert(_ object: inout JSONValue, isStored: Bool) {
    object["apiVersion"] = .string(isStored ? "\(group)/\(storageVersion)" : apiVersion)
    _ = (isStored ? storageSchema : schema)?.prune(&object, isRoot: true)
  }

  /// Prunes and defaults a stored object by the schema of the version that it was stored in.
  /// Conversion follows, and adds no defaults.
  public func decodeStored(_ object: inout JSONValue) {
    let version = object["apiVersion"]?.stringValue?.split(separator: "/").last ?? ""
    guard let schema = schemas[String(version)] ?? storageSchema else { return }
    _ = schema.prune(&object, isRoot: true)
    schema.applyDefaults(to: &object)
  }

  // MARK: Validation

  /// What checking an object came to. Warnings are rules that an update found broken already.
  public struct Verdict: Sendable {
    public var errors: [FieldError] = []
    public var warnings: [String] = []
  }

  /// What is wrong with an object, its metadata aside.
  ///
  /// - Parameter others: what was found wrong with its metadata.
  /// - Parameter isStatusUpdate: Whether the write goes through the `status` subresource.
  public func validate(
    _ object: JSONValue, old: JSONValue?, after others: [FieldError] = [],
    isStatusUpdate: Bool = false
  ) -> Verdict {
    var verdict = Verdict()
    guard let schema else { return verdict }
    verdict.errors =
      isStatusUpdate ? Self.statusErrors(schema, object, old) : schema.validate(object, old: old)
    verdict.errors += schema.embeddedResourceErrors(in: object)
    if old.map({ schema.duplicates(in: $0).isEmpty }) ?? true {
      verdict.errors += schema.duplicates(in: object)
    }
    verdict.errors += scaleErrors(object)
    guard let rules else { return verdict }
    let isBlocked = (others + verdict.errors).contains {
      [.notSupported, .required, .tooLong, .tooMany, .typeInvalid].contains($0.type)
    }
    if isBlocked {
      verdict.errors.append(
        .invalid(
          "<nil>", .null,
          "some validation rules were not checked because the object was invalid; correct the "
            + "existing errors to complete validation"))
      return verdict
    }
    let result = rules.check(object, old: old)
    verdict.errors += result.errors
    verdict.warnings = result.warnings
    return verdict
  }

  /// Validates only the status, as a document of its own: messages name paths relative to it.
  private static func statusErrors(
    _ schema: StructuralSchema, _ object: JSONValue, _ old: JSONValue?
  ) -> [FieldError] {
    guard let status = object["status"], let schema = schema.member("status") else { return [] }
    return schema.validate(status, old: old?["status"]).map { error in
      var error = error
      error.field = error.field == "<nil>" ? "status" : "status.\(error.field)"
      return error
    }
  }

  /// What is read as a `Scale` must be numbers.
  private func scaleErrors(_ object: JSONValue) -> [FieldError] {
    guard let scale else { return [] }
    var errors: [FieldError] = []
    for path in [scale.specReplicas, scale.statusReplicas] {
      if let problem = Self.detour(object, path) {
        errors.append(.invalid("." + path.joined(separator: "."), 0, problem))
        continue
      }
      guard let value = object.at(path: path), !value.isNull else { continue }
      let field = "." + path.joined(separator: ".")
      guard case .int(let number) = value else {
        errors.append(.invalid(field, 0, Self.wrongType(value, field, expected: "int64")))
        continue
      }
      if number < 0 {
        errors.append(.invalid(field, value, "should be a non-negative integer"))
      } else if number > Int64(Int32.max) {
        errors.append(
          .invalid(field, value, "should be less than or equal to \(Int32.max)"))
      }
    }
    guard !scale.labelSelector.isEmpty else { return errors }
    let field = "." + scale.labelSelector.joined(separator: ".")
    if let problem = Self.detour(object, scale.labelSelector) {
      errors.append(.invalid(field, "", problem))
    } else if let value = object.at(path: scale.labelSelector), value.stringValue == nil,
      !value.isNull
    {
      errors.append(.invalid(field, "", Self.wrongType(value, field, expected: "string")))
    }
    return errors
  }

  private static func wrongType(_ value: JSONValue, _ field: String, expected: String) -> String {
    "\(field) accessor error: \(GoFormat.text(value)) is of the type \(GoFormat.type(value)), "
      + "expected \(expected)"
  }

  /// What is wrong where a path leads through something that has no members.
  private static func detour(_ object: JSONValue, _ path: [String]) -> String? {
    var value = object
    for (index, name) in path.enumerated() {
      guard value.objectValue != nil else {
        let field = "." + path[...index].joined(separator: ".")
        return wrongType(value, field, expected: "map[string]interface{}")
      }
      guard let next = value[name], !next.isNull else { return nil }
      value = next
    }
    return nil
  }

  // MARK: Tables and selectors

  static let plainColumns: [Column] = [
    Column(
      column: TableColumn(name: "Age", type: "date", description: "Time since the object was created."),
      path: FieldPathExpression(".metadata.creationTimestamp"))
  ]

  var tableColumns: [TableColumn] {
    [
      TableColumn(
        name: "Name", format: "name",
        description: "The name of the \(kind), unique within its namespace or the cluster.")
    ] + columns.map(\.column)
  }

  func cells(_ object: JSONValue, now: Timestamp) -> [JSONValue] {
    var cells: [JSONValue] = [object.at("metadata", "name") ?? ""]
    for column in columns {
      guard let value = column.path?.values(in: object).first, !value.isNull else {
        cells.append(.null)
        continue
      }
      cells.append(Self.cell(value, type: column.column.type, now: now))
    }
    return cells
  }

  private static func cell(_ value: JSONValue, type: String, now: Timestamp) -> JSONValue {
    switch (type, value) {
    case ("string", .array), ("string", .object): return .string(value.sortedByKeys.text)
    case ("string", _): return .string(GoFormat.text(value))
    case ("integer", .int): return value
    case ("integer", .double(let number)):
      return .int(Int64(exactly: number.rounded(.towardZero)) ?? .min)
    case ("number", .int), ("number", .double), ("boolean", .bool): return value
    case ("date", ""): return "<unknown>"
    case ("date", .string(let text)):
      guard let time = Timestamp(parsing: text) else { return "<invalid>" }
      return .string(HumanDuration.age(of: time, now: now))
    default: return .null
    }
  }

  /// A selectable field's value as text; `nil` for a field that can't be selected by.
  func value(ofField name: String, in object: JSONValue) -> String? {
    guard let field = selectableFields.first(where: { $0.name == name }) else { return nil }
    switch object.at(path: field.path) {
    case .string(let text): return text
    case .bool(let flag): return flag ? "true" : "false"
    case .int(let number): return String(number)
    case .double(let number): return GoFormat.text(.double(number))
    default: return ""
    }
  }
}

extension JSONValue {
  /// The same with members in the order of their names, as Go's maps are written.
  public var sortedByKeys: JSONValue {
    switch self {
    case .array(let elements): .array(elements.map(\.sortedByKeys))
    case .object(let members):
      .object(JSONObject(members.sorted { $0.0 < $1.0 }.map { ($0.0, $0.1.sortedByKeys) }))
    default: self
    }
  }
}
