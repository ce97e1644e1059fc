import JSONDocument
import KubernetesCore

extension RequestDecoder {
  /// Decodes `DeleteOptions` from the body or, if the body is empty, from the query.
  func deletionOptions(_ call: inout ResourceCall) throws(APIStatus) -> DeletionOptions {
    let value =
      call.request.body.readableBytes > 0
      ? try Self.sentOptions(call.request) : try Self.options(in: call.request.query)
    let options = try DeletionOptions(object: value)
    call.context.dryRun = !value.strings("dryRun").isEmpty
    return options
  }

  private static func options(in query: QueryParameters) throws(APIStatus) -> JSONValue {
    var value: JSONValue = ["dryRun": .array(query.all("dryRun").map { .string($0) })]
    if let seconds = try query.integer("gracePeriodSeconds") {
      value["gracePeriodSeconds"] = .int(seconds)
    }
    if let policy = query["propagationPolicy"] { value["propagationPolicy"] = .string(policy) }
    if query["orphanDependents"] != nil {
      value["orphanDependents"] = .bool(query.isTrue("orphanDependents"))
    }
    for name in ["uid", "resourceVersion"] {
      if let text = query[name] { value.set(.string(text), at: "preconditions", name) }
    }
    return value
  }

  // MARK: In the body

  private static func sentOptions(_ request: APIRequest) throws(APIStatus) -> JSONValue {
    let value = try RequestBody.parse(request, kind: nil).value
    if value.isNull { return [:] }
    guard value.objectValue != nil else {
      throw .badRequest(
        "couldn't get version/kind; json parse error: json: cannot unmarshal \(value.typeName)")
    }
    if let kind = value["kind"]?.stringValue, !kind.isEmpty, kind != "DeleteOptions" {
      let version = value["apiVersion"]?.stringValue ?? ""
      throw .badRequest(
        "no kind \(GoFormat.quoted(kind)) is registered for version \(GoFormat.quoted(version)) in "
          + "scheme \"k8s.io/apimachinery/pkg/apis/meta/internalversion/scheme/register.go:27\"")
    }
    try checkTypes(value)
    return value
  }

  private static func checkTypes(_ options: JSONValue) throws(APIStatus) {
    func check(_ path: String..., type: String, isRight: (JSONValue) -> Bool) throws(APIStatus) {
      guard let value = options.at(path: path), !value.isNull, !isRight(value) else { return }
      throw .badRequest(
        "json: cannot unmarshal \(value.typeName) into Go struct field "
          + "DeleteOptions.\(path.joined(separator: ".")) of type \(type)")
    }
    try check("gracePeriodSeconds", type: "int64") { $0.intValue != nil }
    try check("propagationPolicy", type: "string") { $0.stringValue != nil }
    try check("orphanDependents", type: "bool") { $0.boolValue != nil }
    try check("dryRun", type: "[]string") { value in
      value.arrayValue?.allSatisfy { $0.stringValue != nil } ?? false
    }
    try check("preconditions", type: "v1.Preconditions") { $0.objectValue != nil }
    try check("preconditions", "uid", type: "types.UID") { $0.stringValue != nil }
    try check("preconditions", "resourceVersion", type: "string") { $0.stringValue != nil }
  }
}
