import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Decodes the body and the query of an HTTP request into a `ResourceOperation`.
struct RequestDecoder: Sendable {
  let registry: Registry

  /// - Parameter call: Its context receives the dry run flag of a deletion and a patch's warnings.
  func operation(of call: inout ResourceCall, _ endpoint: ResourceEndpoint)
    async throws(APIStatus) -> ResourceOperation
  {
    switch call.info.verb {
    case "get":
      if call.request.query.isTrue("export"), endpoint == .object, call.info.subresource.isEmpty {
        throw .badRequest("the export parameter, deprecated since v1.14, is no longer supported")
      }
      return .get(resourceVersion: call.request.query["resourceVersion"] ?? "")
    case "list": return .list(try Self.selection(call))
    case "create": return .create(try object(call, endpoint))
    case "update": return .update(try object(call, endpoint), mayCreate: true)
    case "patch": return .patch(try await patch(&call))
    case "delete": return .delete(try deletionOptions(&call))
    case "deletecollection":
      let options = try deletionOptions(&call)
      return .deleteCollection(try Self.selection(call), options)
    default: throw .methodNotAllowed
    }
  }

  private func object(_ call: ResourceCall, _ endpoint: ResourceEndpoint) throws(APIStatus)
    -> JSONValue
  {
    switch endpoint {
    case .scale:
      var scale = try sent(call)
      try registry.checkNamespace(of: &scale, call.resource, requested: call.namespace)
      try Registry.checkName(scale.meta.name, is: call.info.name)
      return scale
    case .binding, .token: return try sent(call)
    case .eviction: return try sent(call, versions: ["policy/v1beta1"])
    default: return try body(call)
    }
  }

  /// Decodes an object of the resource's kind, and validates its fields.
  private func body(_ call: ResourceCall) throws(APIStatus) -> JSONValue {
    let resource = call.resource
    var parsed = try RequestBody.parse(
      call.request, kind: resource.kind, isTyped: resource.custom == nil)
    var object = parsed.value.isNull ? .object([:]) : parsed.value
    parsed.value = .null  // A second reference would make the field checks copy the whole tree.
    try registry.checkType(of: object, resource)
    if object["kind"]?.stringValue ?? "" == "" { object["kind"] = .string(resource.kind) }
    if object["apiVersion"]?.stringValue ?? "" == "" {
      object["apiVersion"] = .string(resource.gvr.apiVersion)
    }
    func check(_ object: inout JSONValue, stored: JSONValue?) throws(APIStatus)
      -> FieldValidation.Findings
    {
      try FieldChecks.apply(
        to: &object, info: resource, stored: stored, problems: parsed.problems,
        context: call.context)
    }
    if parsed.isSharing {
      try registry.decode(shared: &object, resource, check)
    } else {
      _ = try check(&object, stored: nil)
    }
    return object
  }

  /// Parses a body of a subresource's own kind, such as `Scale`.
  ///
  /// - Parameter versions: The accepted versions; the first is the default.
  /// - Throws: 400 for another kind or version.
  private func body(
    _ request: APIRequest, kind: String, versions: [String]
  ) throws(APIStatus) -> (object: JSONValue, problems: TextProblems) {
    let parsed = try RequestBody.parse(request, kind: kind)
    var object = parsed.value.isNull ? .object([:]) : parsed.value
    guard object.objectValue != nil else {
      throw .badRequest("Object 'Kind' is missing in '\(String(object.text.prefix(200)))'")
    }
    let given = object["kind"]?.stringValue ?? ""
    let version = object["apiVersion"]?.stringValue ?? ""
    guard given.isEmpty || given == kind, version.isEmpty || versions.contains(version) else {
      let own = versions.first ?? ""
      throw KindMismatch(
        kind: given.isEmpty ? kind : given, apiVersion: version.isEmpty ? own : version,
        expected: kind, expectedVersion: own
      ).status
    }
    object["kind"] = .string(kind)
    if version.isEmpty, let own = versions.first { object["apiVersion"] = .string(own) }
    return (object, parsed.problems)
  }

  /// Decodes the body for a subresource of its own kind, and validates its fields.
  ///
  /// - Parameter versions: Older accepted versions, which have the same fields.
  private func sent(_ call: ResourceCall, versions: [String] = []) throws(APIStatus) -> JSONValue {
    let info = call.resource.sent(to: call.info.subresource)
    var (object, problems) = try body(
      call.request, kind: info.kind, versions: [info.apiVersion] + versions)
    object["apiVersion"] = .string(info.apiVersion)
    try FieldChecks.apply(to: &object, info: info, problems: problems, context: call.context)
    return object
  }

  static func selection(_ call: ResourceCall) throws(APIStatus) -> ListSelection {
    let query = call.request.query
    var selection = ListSelection(
      continueToken: query["continue"] ?? "", resourceVersion: query["resourceVersion"] ?? "",
      resourceVersionMatch: query["resourceVersionMatch"] ?? "")
    selection.mayReadRestrictedHistory = call.context.user.isMaster
    selection.reader = call.context.user
    // Zero and less mean no limit.
    selection.limit = max(0, Int(clamping: try query.integer("limit") ?? 0))
    _ = try query.integer("timeoutSeconds")
    if let text = query["labelSelector"], !text.isEmpty {
      selection.labels = try Selectors.labels(text)
    }
    if let text = query["fieldSelector"], !text.isEmpty {
      selection.fields = try Selectors.fields(text, call.resource)
    }
    if call.info.verb == "watch", !call.info.name.isEmpty {
      if let fields = selection.fields, !fields.terms.isEmpty, fields.exactName != call.info.name {
        throw .badRequest("fieldSelector metadata.name doesn't match requested name")
      }
      selection.fields = try Selectors.fields("metadata.name=\(call.info.name)", call.resource)
    }
    try ListOptions.check(
      selection, isWatch: call.info.verb == "watch",
      sendInitialEvents: query["sendInitialEvents"])
    if call.info.verb != "watch" { ListOptions.settle(&selection) }
    return selection
  }
}

extension QueryParameters {
  /// Returns an integer parameter; nil if it is absent.
  ///
  /// - Throws: 400 with the message of Go's parser for anything else.
  func integer(_ name: String) throws(APIStatus) -> Int64? {
    guard let text = self[name] else { return nil }
    if let number = Int64(text) { return number }
    let digits = text.hasPrefix("-") || text.hasPrefix("+") ? text.dropFirst() : text[...]
    let isNumber = !digits.isEmpty && digits.utf8.allSatisfy { (0x30...0x39).contains($0) }
    throw .badRequest(
      "strconv.ParseInt: parsing \(GoFormat.quoted(text)): "
        + (isNumber ? "value out of range" : "invalid syntax"))
  }
}
