import CEL
import JSONDocument
import KubernetesCore
import KubernetesSchema

/// Checks the expressions of a ValidatingAdmissionPolicy against the kinds that its rules name, which
/// are not known to expressions when a policy is written. Pure.
public struct PolicyTypeCheck {
  /// No more kinds are looked at for one policy; upstream's bound.
  private static let maximumKinds = 10

  /// A kind that rules name.
  private struct Kind {
    var group: String
    var version: String
    var kind: String
    /// What an object of it is known to be.
    var object: CELType
  }

  private let catalogue: Catalogue
  private let definitions: [CustomResourceDefinition]

  /// - Parameter definitions: the CustomResourceDefinitions of the cluster; of those that no rule
  ///   names no schema is read.
  public init(catalogue: Catalogue = .shared, definitions: [JSONValue] = []) {
    self.catalogue = catalogue
    self.definitions = definitions.map(CustomResourceDefinition.init)
  }

  /// What `status.typeChecking` of the policy says: one warning for each expression that does not fit
  /// every kind.
  public func result(of policy: JSONValue) -> JSONValue {
    let spec = policy["spec"]
    let kinds = kinds(spec).sorted {
      ($0.group, $0.version, $0.kind) < ($1.group, $1.version, $1.kind)
    }
    .map { ($0, environment(of: $0, spec)) }
    var warnings: [JSONValue] = []
    for (index, validation) in (spec?["validations"]?.arrayValue ?? []).enumerated() {
      for key in ["expression", "messageExpression"] {
        guard let source = validation[key]?.stringValue, !source.isEmpty else { continue }
        let problems = kinds.compactMap { kind, environment -> String? in
          guard case .problem(let problem) = environment.compile(source) else { return nil }
          return "\(kind.group)/\(kind.version), Kind=\(kind.kind): "
            + "\(problem.dropFirst(CELEnvironment.failure.count))\n"
        }
        if problems.isEmpty { continue }
        warnings.append([
          "fieldRef": .string("spec.validations[\(index)].\(key)"),
          "warning": .string(problems.joined(separator: "\n")),
        ])
      }
    }
    return warnings.isEmpty ? [:] : ["expressionWarnings": .array(warnings)]
  }

  /// The kinds that rules name one by one; what stands behind a `*` is nobody's intention.
  private func kinds(_ spec: JSONValue?) -> [Kind] {
    var kinds: [Kind] = []
    for rule in spec?.at("matchConstraints", "resourceRules")?.arrayValue ?? [] {
      for group in rule.texts("apiGroups") {
        for version in rule.texts("apiVersions") {
          for resource in rule.texts("resources") {
            guard
              let kind = builtIn(group, version, resource) ?? custom(group, version, resource),
              !kinds.contains(where: {
                ($0.group, $0.version, $0.kind) == (kind.group, kind.version, kind.kind)
              })
            else { continue }
            kinds.append(kind)
            if kinds.count == Self.maximumKinds { return kinds }
          }
        }
      }
    }
    return kinds
  }

  private func builtIn(_ group: String, _ version: String, _ resource: String) -> Kind? {
    guard let info = catalogue.resource(group: group, version: version, resource: resource) else {
      return nil
    }
    let type = catalogue.type(info.typeName).map { object($0, inside: []) }
    return Kind(group: info.group, version: info.version, kind: info.kind, object: type ?? .dyn)
  }

  private func custom(_ group: String, _ version: String, _ resource: String) -> Kind? {
    guard
      let definition = definitions.first(where: {
        $0.isEstablished && $0.group == group && $0.acceptedNames.plural == resource
      }), let served = definition.versions.first(where: { $0.isServed && $0.name == version })
    else { return nil }
    var object = CELType.dyn
    if let schema = served.schema,
      case .object(let declared)? = CELDeclaration(StructuralSchema(schema), isRoot: true)?.type
    {
      // All objects have the same metadata, whatever the schema says of it.
      var fields = declared.fields
      fields["metadata"] = catalogue.type("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta")
        .map { CELDeclaration(type: self.object($0, inside: [])) }
      object = .object(CELObjectType(fields: fields))
    }
    return Kind(
      group: group, version: version, kind: definition.acceptedNames.kind, object: object)
  }

  private func environment(of kind: Kind, _ spec: JSONValue?) -> CELEnvironment {
    var environment = CELEnvironment.admission(hasParameters: spec?["paramKind"] != nil)
    environment.variables["object"] = kind.object
    environment.variables["oldObject"] = kind.object
    var variables: [String: CELType] = [:]
    for variable in spec?["variables"]?.arrayValue ?? [] {
      guard let name = variable["name"]?.stringValue else { continue }
      switch environment.compile(variable["expression"]?.stringValue ?? "") {
      case .type(let type, _), .failure(_, let type): variables[name] = type
      case .problem: variables[name] = .dyn
      }
      environment.define(variables)
    }
    return environment
  }

  /// - Parameter outer: the types that this one stands in; one that stands in itself is not followed.
  private func object(_ type: TypeInfo, inside outer: Set<TypeID>) -> CELType {
    // Times, quantities and the like have forms that depend on the value.
    guard type.special == nil, !outer.contains(type.id), !type.fields.isEmpty else { return .dyn }
    let outer = outer.union([type.id])
    var fields: [String: CELDeclaration] = [:]
    for field in type.fields {
      guard let name = CELNames.escaped(field.name) else { continue }
      fields[name] = CELDeclaration(type: self.type(field.type, inside: outer))
    }
    return .object(CELObjectType(fields: fields))
  }

  private func type(_ type: FieldType, inside outer: Set<TypeID>) -> CELType {
    switch type {
    case .string: .string
    case .bytes: .dyn
    case .boolean: .bool
    case .integer: .int
    case .number: .double
    case .type(let id): object(catalogue.types[id.index], inside: outer)
    case .list(let element): .list(self.type(element, inside: outer))
    case .map(let element): .map(.string, self.type(element, inside: outer))
    }
  }
}
