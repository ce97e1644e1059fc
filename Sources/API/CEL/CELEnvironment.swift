/// The names and types that an expression of the API may use: in rules of custom resources, admission
/// policies (KEP-3488, KEP-3962), conditions of webhooks (KEP-3716) and device selectors (KEP-4381).
package struct CELEnvironment: Sendable {
  /// What an expression comes to, or why it can't be used.
  package enum Outcome: Sendable {
    case type(CELType, CELExpression)
    case problem(String)
    /// It is right, but a part of it that is always the same has no value.
    case failure(String, CELType)
  }

  package var variables: [String: CELType]
  package var hasPatchTypes = false
  var hasBindings = false

  /// What every problem begins with.
  package static let failure = "compilation failed: "

  /// Parses and checks an expression; problems are worded as upstream words them.
  package func compile(_ source: String) -> Outcome {
    do throws(CELProblem) {
      let expression = try CELParser.parse(source)
      var checker = CELChecker(
        source: source, variables: variables, hasPatchTypes: hasPatchTypes,
        hasBindings: hasBindings)
      let type = try checker.check(expression)
      return checker.failure.map { .failure($0, type) } ?? .type(type, expression)
    } catch {
      return .problem("\(Self.failure)\(error.description)")
    }
  }

  /// The types of all parts of an expression that was found right, by their places.
  package func types(of expression: CELExpression) -> [Int: CELType] {
    var checker = CELChecker(
      source: "", variables: variables, hasPatchTypes: hasPatchTypes, hasBindings: hasBindings)
    _ = checker.type(of: expression)
    return checker.types
  }

  static let authorizer = CELType.opaque("kubernetes.authorization.Authorizer")
  static let resourceCheck = CELType.opaque("kubernetes.authorization.ResourceCheck")

  /// That of an admission policy or of a webhook's conditions.
  package static func admission(hasParameters: Bool, hasAuthorizer: Bool = true) -> CELEnvironment {
    var variables: [String: CELType] = [
      "object": .dyn, "oldObject": .dyn, "request": request, "namespaceObject": namespace,
    ]
    if hasParameters { variables["params"] = .dyn }
    if hasAuthorizer { variables["authorizer"] = authorizer }
    return CELEnvironment(variables: variables)
  }

  /// Makes the variables of a policy known, each by the type that it has.
  package mutating func define(_ names: [String: CELType]) {
    variables["variables"] = Self.object(names)
  }

  private static func object(_ fields: [String: CELType], _ name: String = "object") -> CELType {
    .object(CELObjectType(fields: fields.mapValues { CELDeclaration(type: $0) }, name: name))
  }

  private static let texts = CELType.map(.string, .string)

  private static let request: CELType = {
    let kind = object(
      ["group": .string, "version": .string, "kind": .string], "kubernetes.GroupVersionKind")
    let resource = object(
      ["group": .string, "version": .string, "resource": .string],
      "kubernetes.GroupVersionResource")
    let user = object(
      [
        "username": .string, "uid": .string, "groups": .list(.string),
        "extra": .map(.string, .list(.string)),
      ], "kubernetes.UserInfo")
    return object(
      [
        "kind": kind, "resource": resource, "subResource": .string, "requestKind": kind,
        "requestResource": resource, "requestSubResource": .string, "name": .string,
        "namespace": .string, "operation": .string, "userInfo": user, "dryRun": .bool,
        "options": .dyn,
      ], "kubernetes.AdmissionRequest")
  }()

  private static let namespace: CELType = {
    let condition = object(
      [
        "status": .string, "type": .string, "lastTransitionTime": .timestamp, "message": .string,
        "reason": .string,
      ], "kubernetes.NamespaceCondition")
    let metadata = object(
      [
        "name": .string, "generateName": .string, "namespace": .string, "labels": texts,
        "annotations": texts, "UID": .string, "creationTimestamp": .timestamp,
        "deletionGracePeriodSeconds": .int, "deletionTimestamp": .timestamp, "generation": .int,
        "resourceVersion": .string, "finalizers": .list(.string),
      ], "kubernetes.NamespaceMetadata")
    return object(
      [
        "metadata": metadata,
        "spec": object(["finalizers": .list(.string)], "kubernetes.NamespaceSpec"),
        "status": object(
          ["conditions": .list(condition), "phase": .string], "kubernetes.NamespaceStatus"),
      ], "kubernetes.Namespace")
  }()

  // MARK: Devices

  /// How many attributes or capacities a device may have.
  private static let maximumAttributes: UInt64 = 32

  /// What selectors see of a device, with the bounds that the API sets.
  package static let device: CELDeclaration = {
    func text(_ size: UInt64) -> CELDeclaration {
      CELDeclaration(type: .string, maximumSize: size)
    }
    func byDomain(_ value: CELDeclaration) -> CELDeclaration {
      let inner = CELDeclaration(
        type: .map(.string, value.type), maximumSize: maximumAttributes, element: [value])
      return CELDeclaration(
        type: .map(.string, inner.type), maximumSize: maximumAttributes, element: [inner])
    }
    return CELDeclaration(
      type: .object(
        CELObjectType(fields: [
          "driver": text(63),
          "attributes": byDomain(CELDeclaration(type: .dyn, maximumSize: 64)),
          "capacity": byDomain(CELDeclaration(type: .opaque("kubernetes.Quantity"))),
          "allowMultipleAllocations": CELDeclaration(type: .bool),
        ])))
  }()

  package static let deviceSelector = CELEnvironment(
    variables: ["device": device.type], hasBindings: true)
}
