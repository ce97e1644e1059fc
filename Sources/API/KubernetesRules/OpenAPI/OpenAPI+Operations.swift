import JSONDocument

extension OpenAPI.Paths {
  private static let meta = "io.k8s.apimachinery.pkg.apis.meta.v1."

  func operation(_ target: Target, method: String, action: String) -> JSONValue {
    let names = Self.names(group: target.resource.group, version: target.resource.version)
    var operation: JSONObject = [
      "tags": [.string(names.tag)],
      "description": .string("\(action) of \(target.kind)"),
      "operationId": .string(
        Self.identifier(target, method: method, action: action, version: names.identifier)),
      "x-kubernetes-action": .string(action),
      "x-kubernetes-group-version-kind": Self.named(target),
    ]
    var parameters = parameters(of: action, isCustom: target.resource.custom != nil)
    addBody(to: &operation, &parameters, target, action: action)
    if !parameters.isEmpty { operation["parameters"] = .array(parameters) }
    let types = Self.answerTypes(target, action: action)
    if dialect == .v2 {
      operation["produces"] = .array(types.map(JSONValue.string))
      operation["schemes"] = ["https"]
    }
    operation["responses"] = responses(answer(target, action: action), types, action: action)
    return .object(operation)
  }

  /// What an operation is of. Those of custom resources' subresources are of the resource.
  private static func named(_ target: Target) -> JSONValue {
    let resource = target.resource
    let (group, version, kind) =
      resource.custom == nil
      ? (target.group, target.version, target.kind)
      : (resource.group, resource.version, resource.kind)
    return ["group": .string(group), "kind": .string(kind), "version": .string(version)]
  }

  /// What groups and versions are called in tags and identifiers, e.g. `rbacAuthorization_v1` and
  /// `RbacAuthorizationV1`.
  private static func names(group: String, version: String) -> (tag: String, identifier: String) {
    let suffix = ".k8s.io"
    let name = group.hasSuffix(suffix) ? String(group.dropLast(suffix.count)) : group
    let words = name.isEmpty ? ["core"] : name.split { $0 == "." || $0 == "-" }.map(String.init)
    let rest = words.dropFirst().map(capitalized).joined()
    return (
      "\(words[0])\(rest)_\(version)", capitalized(words[0]) + rest + capitalized(version)
    )
  }

  /// E.g. `listAppsV1NamespacedDeployment`, `connectCoreV1GetNamespacedPodExec`.
  private static func identifier(
    _ target: Target, method: String, action: String, version: String
  ) -> String {
    let verbs = [
      "get": "read", "post": "create", "put": "replace", "deletecollection": "delete",
    ]
    var name = (verbs[action] ?? action) + version
    if action == "deletecollection" { name += "Collection" }
    if action == "connect" { name += capitalized(method) }
    if target.isNamespaced { name += "Namespaced" }
    name += target.resource.kind + capitalized(target.subresource?.name ?? "")
    if target.isEverywhere { name += "ForAllNamespaces" }
    return name + (target.hasRest ? "WithPath" : "")
  }

  private static func capitalized(_ word: String) -> String {
    word.prefix(1).uppercased() + word.dropFirst()
  }

  /// The schema of what a request is answered with; nil where it has none.
  private func answer(_ target: Target, action: String) -> JSONValue? {
    let returnsStatus =
      action == "deletecollection" || action == "delete" && !target.resource.returnsDeletedObject
    if returnsStatus { return reference(Self.meta + "Status") }
    if action == "connect" || target.isLog { return ["type": "string"] }
    return object(target, isList: action == "list")
  }

  private func object(_ target: Target, isList: Bool) -> JSONValue? {
    let kind =
      isList && target.subresource == nil ? target.resource.listKind : target.kind
    let type = catalogue.type(group: target.group, version: target.version, kind: kind)
    let name = custom["\(target.group)/\(target.version)/\(kind)"] ?? type?.name
    return name.map(reference)
  }

  private func reference(_ name: String) -> JSONValue {
    ["$ref": .string(dialect.references + name)]
  }

  private static func answerTypes(_ target: Target, action: String) -> [String] {
    if action == "connect" { return ["*/*"] }
    var types = ["application/json", "application/yaml"]
    guard target.resource.custom == nil else { return types }
    let protobuf = "application/vnd.kubernetes.protobuf"
    types.append(protobuf)
    if action == "list" {
      types += ["application/json;stream=watch", protobuf + ";stream=watch"]
    }
    return target.isLog ? ["text/plain"] + types : types
  }

  private func responses(_ schema: JSONValue?, _ types: [String], action: String) -> JSONValue {
    var codes = [("200", "OK")]
    if ["post", "put", "patch"].contains(action) { codes.append(("201", "Created")) }
    if action == "post" || action == "delete" { codes.append(("202", "Accepted")) }
    var responses: JSONObject = [:]
    for (code, description) in codes {
      var response: JSONObject = ["description": .string(description)]
      if let schema {
        if dialect == .v2 {
          response["schema"] = schema
        } else {
          response["content"] = .object(JSONObject(types.map { ($0, ["schema": schema]) }))
        }
      }
      responses[code] = .object(response)
    }
    responses["401"] = ["description": "Unauthorized"]
    return .object(responses)
  }

  /// What a request carries: an object, a patch or options of a deletion.
  private func addBody(
    to operation: inout JSONObject, _ parameters: inout [JSONValue], _ target: Target,
    action: String
  ) {
    let isCustom = target.resource.custom != nil
    var types = isCustom ? ["application/json", "application/yaml"] : ["*/*"]
    let schema: JSONValue?
    switch action {
    case "post", "put": schema = object(target, isList: false)
    case "patch":
      schema = reference(Self.meta + "Patch")
      types = [
        "application/apply-patch+yaml", "application/json-patch+json",
        "application/merge-patch+json",
      ]
      if !isCustom { types.append("application/strategic-merge-patch+json") }
    case "deletecollection" where isCustom: schema = nil
    case "delete", "deletecollection": schema = reference(Self.meta + "DeleteOptions")
    default: schema = nil
    }
    if dialect == .v2 { operation["consumes"] = .array(types.map(JSONValue.string)) }
    guard let schema else { return }
    let isRequired = !action.hasPrefix("delete")
    if dialect == .v2 {
      var body: JSONObject = ["name": "body", "in": "body", "schema": schema]
      if isRequired { body["required"] = true }
      parameters.insert(.object(body), at: 0)
      return
    }
    var body: JSONObject = [
      "content": .object(JSONObject(types.map { ($0, ["schema": schema]) }))
    ]
    if isRequired { body["required"] = true }
    operation["requestBody"] = .object(body)
  }
}
