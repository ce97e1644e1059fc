import JSONDocument
import KubernetesCore
import KubernetesSchema

/// Checks that the defaults of a schema fit it.
struct DefaultChecker {
  /// Puts a default for the type or the metadata of an object into an object of its own; nil outside
  /// of these.
  private typealias Owner = (JSONValue) -> JSONValue

  private var errors: [FieldError] = []

  static func errors(_ schema: StructuralSchema, _ place: String) -> [FieldError] {
    var checker = DefaultChecker()
    checker.check(schema, place, isResource: true, owner: nil, depth: 0)
    return checker.errors
  }

  /// - Parameter isResource: whether the value is an object of the API, with a type and metadata.
  private mutating func check(
    _ schema: StructuralSchema, _ place: String, isResource: Bool, owner: Owner?, depth: Int
  ) {
    guard schema.hasDefaults, depth < StructuralSchema.maximumDepth else { return }
    if let value = schema.defaultValue {
      let field = "\(place).default"
      var wrong: [FieldError]
      if let owner {
        wrong = Self.metadataErrors(owner(value), value, field)
      } else {
        var pruned = value
        if !schema.prune(&pruned, isRoot: isResource).isEmpty {
          errors.append(.invalid(field, value, "must not have unknown fields"))
        }
        wrong = Self.typeErrors(value, schema, field, isResource: isResource)
      }
      if wrong.isEmpty { wrong = schema.validate(value, base: field) }
      if wrong.isEmpty { wrong = Self.ruleErrors(value, schema, field, isResource) }
      errors += wrong
    }
    checkBelow(schema, place, isResource, owner, depth)
  }

  /// Upstream does not look into `additionalProperties`.
  private mutating func checkBelow(
    _ schema: StructuralSchema, _ place: String, _ isResource: Bool, _ owner: Owner?, _ depth: Int
  ) {
    if let items = schema.items {
      check(
        items, "\(place).items", isResource: items.isEmbeddedResource,
        owner: owner.map { owner in { owner([$0]) } }, depth: depth + 1)
    }
    for name in schema.propertyNames {
      guard let property = schema.properties[name] else { continue }
      var inner: Owner? = owner.map { owner in { owner(.object([name: $0])) } }
      if isResource, StructuralSchema.resourceMembers.contains(name) {
        inner = { value in
          var object: JSONValue = ["apiVersion": "validation/v1", "kind": "Validation"]
          object[name] = value
          return object
        }
      }
      check(
        property, "\(place).properties[\(name)]", isResource: property.isEmbeddedResource,
        owner: inner, depth: depth + 1)
    }
  }

  private static func metadataErrors(_ object: JSONValue, _ value: JSONValue, _ field: String)
    -> [FieldError]
  {
    var object = object
    var problem: String?
    do throws(FieldValidation.TypeMismatch) {
      _ = try StructuralSchema.normalizeMetadata(&object, nil, isRoot: true)
      problem = StructuralSchema.typeAndMetadataErrors(object.objectValue ?? [:], "")
        .first.map { "\($0.field): \($0.body)" }
    } catch {
      problem = "\(error.path): \(error.message)"
    }
    return problem.map {
      [.invalid(field, value, "must result in valid metadata: \($0)")]
    } ?? []
  }

  /// What is wrong with the type and the metadata of the objects that a default holds.
  private static func typeErrors(
    _ value: JSONValue, _ schema: StructuralSchema, _ field: String, isResource: Bool
  ) -> [FieldError] {
    var normal = value
    do throws(FieldValidation.TypeMismatch) {
      _ = try StructuralSchema.normalizeMetadata(&normal, schema, isRoot: isResource)
    } catch {
      let shown = value.at(path: error.path.split(separator: ".").map(String.init))
      let isMetadata = error.path.hasSuffix("metadata")
      return [
        .invalid(
          "\(field).\(error.path)", shown ?? value,
          isMetadata ? error.message : "must be a string")
      ]
    }
    var errors = schema.embeddedResourceErrors(in: value, path: field)
    if isResource, !schema.isEmbeddedResource, let members = value.objectValue {
      errors += StructuralSchema.typeAndMetadataErrors(members, field)
    }
    return errors
  }

  /// A default has to be good as something new, and where it is already.
  private static func ruleErrors(
    _ value: JSONValue, _ schema: StructuralSchema, _ field: String, _ isResource: Bool
  ) -> [FieldError] {
    guard let rules = RuleValidator(schema, isResource: isResource, isNew: true) else { return [] }
    var errors = rules.check(value, old: value, isLenient: false).errors
    if errors.isEmpty { errors = rules.check(value, old: nil).errors }
    return errors.map { error in
      var error = error
      let path = error.field
      error.field =
        path == "<nil>" ? field : path.hasPrefix("[") ? field + path : "\(field).\(path)"
      return error
    }
  }
}
