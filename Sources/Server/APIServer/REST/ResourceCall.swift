import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import LogHistory
import NIOHTTP1

/// An HTTP request for a resource, with its negotiated representation and its options.
struct ResourceCall: Sendable {
  let request: APIRequest
  let info: RequestInfo
  let resource: ResourceInfo
  let representation: Representation
  var context: RequestContext
  /// The object that each row of a table carries.
  private(set) var includeObject: TablePrinter.IncludeObject = .metadata

  var namespace: String? { resource.namespaced && !info.namespace.isEmpty ? info.namespace : nil }

  /// - Throws: 406 if no accepted representation exists, 422 for invalid options.
  init(
    _ request: APIRequest, _ info: RequestInfo, _ resource: ResourceInfo, context: RequestContext
  ) throws(APIStatus) {
    self.request = request
    self.info = info
    self.resource = resource
    self.context = context
    representation = try Representation(
      accept: request.headers.first(name: "accept"),
      hasProtobuf: Catalogue.shared.type(resource.typeName) != nil,
      // Reviews and bindings have no columns.
      hasTable: resource.verbs.contains("get") && resource.hasTable(of: info.subresource),
      isStreamable: info.verb == "list" || info.verb == "watch")
    guard info.verb != "watch" || representation.format != .yaml else { throw .notStreamable }
    try readOptions()
    if let deprecation = resource.deprecation { context.warnings.add(deprecation) }
    if representation.transform == .table {
      includeObject = try TablePrinter.IncludeObject(parsing: request.query["includeObject"] ?? "")
    }
  }

  private mutating func readOptions() throws(APIStatus) {
    let user = context.user
    context.fieldManager = request.query["fieldManager"] ?? ""
    // Only system users may name a cause.
    if user.isMaster || user.name.hasPrefix("system:"), user.name != "system:anonymous",
      let cause = request.headers.first(name: "taffrail-cause").flatMap(Revision.init)
    {
      context.cause = cause
    }
    // A reason is free text that the log tools print, so workloads may not supply one.
    if let reason = request.headers.first(name: "taffrail-reason"),
      user.isMaster || user.groups.contains("system:nodes")
    {
      let scalars = percentDecoded(reason.utf8).unicodeScalars.prefix(Provenance.maximumReasonBytes)
      context.reason = String(
        String.UnicodeScalarView(
          scalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }
    if request.method != .GET, let id = request.headers.first(name: "kubectl-session") {
      // The first 64 bits of a UUID tell the runs of one user apart.
      context.agentWithSession = ClientSession(
        command: request.headers.first(name: "kubectl-command") ?? "", id: String(id.prefix(18)))?
        .appended(to: context.agent)
    }
    // Reads ignore these options, and deletions have `DeleteOptions`.
    let isWrite = request.method != .GET && request.method != .DELETE
    let dryRun = isWrite ? request.query.all("dryRun") : []
    let options =
      request.method == .POST
      ? "CreateOptions" : request.method == .PUT ? "UpdateOptions" : "PatchOptions"
    try APIStatus.checkDryRun(dryRun, of: options)
    context.dryRun = !dryRun.isEmpty
    switch request.query["fieldValidation"] {
    case nil, "": context.fieldValidation = .warn
    case _? where !isWrite:
      context.fieldValidation = .ignore
    case let mode?:
      guard let mode = RequestContext.FieldValidationMode(rawValue: mode) else {
        throw .invalidOptions(
          options, field: "fieldValidation", reason: "FieldValueNotSupported",
          "Unsupported value: \"\(mode)\": supported values: \"\", \"Ignore\", \"Strict\", "
            + "\"Warn\"")
      }
      context.fieldValidation = mode
      context.isFieldValidationAsked = true
    }
    guard info.verb == "create" || info.verb == "update" || info.verb == "patch" else { return }
    if let error = ManagerName.problems(of: context.fieldManager, "fieldManager").first {
      throw .invalidOptions(options, field: error.field, reason: error.type.rawValue, error.body)
    }
    if info.verb == "patch", !request.isApply, request.query["force"] != nil {
      throw .invalidOptions(
        options, field: "force", reason: "FieldValueForbidden",
        "Forbidden: may not be specified for non-apply patch")
    }
  }
}
