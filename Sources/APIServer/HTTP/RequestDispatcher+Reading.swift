import JSONDocument
import KubernetesAPI

// What requests for resources bring with them: objects, options and selections.
extension RequestDispatcher {
  /// The object in the body, with unknown fields seen to.
  func body(_ call: ResourceCall, resource: ResourceInfo? = nil) throws(APIStatus) -> JSONValue {
    let resource = resource ?? call.resource
    let parsed = try RequestBody.parse(
      call.request, kind: resource.kind, isTyped: resource.custom == nil)
    var object = parsed.value.isNull ? .object([:]) : parsed.value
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
    if resource.isPods, parsed.isSharing {
      try registry.podSpecs.decode(&object, check)
    } else {
      _ = try check(&object, stored: nil)
    }
    return object
  }

  static func invalidOptions(
    _ kind: String, field: String, reason: String, _ message: String
  ) -> APIStatus {
    APIStatus(
      code: 422, reason: "Invalid",
      message: "\(kind).meta.k8s.io \"\" is invalid: \(field): \(message)", kind: kind,
      group: "meta.k8s.io",
      causes: [APIStatus.Cause(reason: reason, message: message, field: field)])
  }

  /// - Throws: 422 for a dry run of anything but all.
  static func checkDryRun(_ values: [String], of kind: String) throws(APIStatus) {
    guard values.contains(where: { $0 != "All" }) else { return }
    let list = values.map(GoFormat.quoted).joined(separator: ",")
    throw invalidOptions(
      kind, field: "dryRun", reason: "FieldValueNotSupported",
      "Unsupported value: [\(list)]: supported values: \"All\"")
  }

  /// - Throws: 422 for the name of a field manager that can't be kept.
  static func checkFieldManager(_ name: String, verb: String) throws(APIStatus) {
    let kind =
      verb == "create" ? "CreateOptions" : verb == "update" ? "UpdateOptions" : "PatchOptions"
    guard let problem = ManagerName.problems(of: name, "fieldManager").first else { return }
    throw invalidOptions(
      kind, field: problem.field, reason: problem.type.rawValue, problem.body)
  }

  func selection(_ call: ResourceCall) throws(APIStatus) -> ListSelection {
    let query = call.request.query
    var selection = ListSelection(
      continueToken: query["continue"] ?? "", resourceVersion: query["resourceVersion"] ?? "",
      resourceVersionMatch: query["resourceVersionMatch"] ?? "")
    selection.mayReadRestrictedHistory = call.context.user.isMaster
    // Zero and less mean no limit.
    selection.limit = max(0, Int(clamping: try Self.integer(query, "limit") ?? 0))
    _ = try Self.integer(query, "timeoutSeconds")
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

  /// A parameter that is a number; `nil` where it is absent.
  ///
  /// - Throws: 400 for anything else, in the words of Go's parser.
  static func integer(_ query: QueryParameters, _ name: String) throws(APIStatus) -> Int64? {
    guard let text = query[name] else { return nil }
    if let number = Int64(text) { return number }
    let digits = text.hasPrefix("-") || text.hasPrefix("+") ? text.dropFirst() : text[...]
    let isNumber = !digits.isEmpty && digits.utf8.allSatisfy { (0x30...0x39).contains($0) }
    throw .badRequest(
      "strconv.ParseInt: parsing \(GoFormat.quoted(text)): "
        + (isNumber ? "value out of range" : "invalid syntax"))
  }
}
