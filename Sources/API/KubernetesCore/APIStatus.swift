import JSONDocument

/// A failure as the API tells it: the `Status` object of meta/v1.
public struct APIStatus: Error, Sendable, Hashable, CustomStringConvertible {
  public struct Cause: Sendable, Hashable {
    public var reason: String
    public var message: String
    public var field: String

    public init(reason: String, message: String, field: String) {
      self.reason = reason
      self.message = message
      self.field = field
    }
  }

  /// The HTTP status.
  public var code: Int
  /// E.g. `NotFound`, `AlreadyExists`, `Conflict`, `Invalid`.
  public var reason: String
  public var message: String
  /// The resource's plural name or the kind, as upstream fills `details.kind`.
  public var kind: String
  public var group: String
  public var name: String
  public var causes: [Cause]
  public var retryAfterSeconds: Int
  /// Where a list whose revision is gone can be taken up again; empty for all other failures.
  public var continueToken = ""
  /// Whether there are details though they say nothing, as where upstream has only a code to tell.
  public var hasDetails = false

  public init(
    code: Int, reason: String, message: String, kind: String = "", group: String = "",
    name: String = "", causes: [Cause] = [], retryAfterSeconds: Int = 0, hasDetails: Bool = false
  ) {
    self.code = code
    self.reason = reason
    self.message = message
    self.kind = kind
    self.group = group
    self.name = name
    self.causes = causes
    self.retryAfterSeconds = retryAfterSeconds
    self.hasDetails = hasDetails
  }

  public var description: String { "\(reason) (\(code)): \(message)" }

  public static func notFound(_ resource: GroupVersionResource, name: String) -> APIStatus {
    APIStatus(
      code: 404, reason: "NotFound", message: "\(resource) \(GoFormat.quoted(name)) not found",
      kind: resource.resource, group: resource.group, name: name)
  }

  public static func conflict(_ resource: GroupVersionResource, name: String, _ message: String)
    -> APIStatus
  {
    APIStatus(
      code: 409, reason: "Conflict",
      message: "Operation cannot be fulfilled on \(resource) \"\(name)\": \(message)",
      kind: resource.resource, group: resource.group, name: name)
  }

  public static func badRequest(_ message: String) -> APIStatus {
    APIStatus(code: 400, reason: "BadRequest", message: message)
  }

  /// The `Status` object.
  public var object: JSONValue {
    var details = JSONObject()
    if !name.isEmpty {
      details["name"] = .string(ErrorLimits.shortened(name, to: ErrorLimits.valueBytes))
    }
    if !group.isEmpty { details["group"] = .string(group) }
    if !kind.isEmpty { details["kind"] = .string(kind) }
    if !causes.isEmpty {
      details["causes"] = .array(
        ErrorLimits.shortened(causes).map { cause in
          var object = JSONObject()
          if !cause.reason.isEmpty { object["reason"] = .string(cause.reason) }
          if !cause.message.isEmpty { object["message"] = .string(cause.message) }
          if !cause.field.isEmpty { object["field"] = .string(cause.field) }
          return .object(object)
        })
    }
    if retryAfterSeconds > 0 { details["retryAfterSeconds"] = .int(Int64(retryAfterSeconds)) }
    var status: JSONObject = [
      "kind": "Status", "apiVersion": "v1",
      "metadata": continueToken.isEmpty ? [:] : ["continue": .string(continueToken)],
      "status": "Failure",
      "message": .string(ErrorLimits.shortened(message, to: 2 * ErrorLimits.messageBytes)),
    ]
    if !reason.isEmpty { status["reason"] = .string(reason) }
    if hasDetails || !details.isEmpty { status["details"] = .object(details) }
    status["code"] = .int(Int64(code))
    return .object(status)
  }

  /// Reads a `Status` object that a server answered.
  public init(object: JSONValue, code: Int) {
    let details = object["details"]
    self.init(
      code: object["code"]?.intValue.map(Int.init) ?? code,
      reason: object["reason"]?.stringValue ?? "Unknown",
      message: object["message"]?.stringValue ?? "the server returned \(code)",
      kind: details?["kind"]?.stringValue ?? "", group: details?["group"]?.stringValue ?? "",
      name: details?["name"]?.stringValue ?? "",
      causes: (details?["causes"]?.arrayValue ?? []).map {
        Cause(
          reason: $0["reason"]?.stringValue ?? "", message: $0["message"]?.stringValue ?? "",
          field: $0["field"]?.stringValue ?? "")
      },
      retryAfterSeconds: details?["retryAfterSeconds"]?.intValue.map(Int.init) ?? 0)
    continueToken = object.at("metadata", "continue")?.stringValue ?? ""
  }
}
