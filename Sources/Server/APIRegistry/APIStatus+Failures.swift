import Keyspace
import KubernetesCore

extension APIStatus {
  package static let unknownResource = APIStatus(
    code: 404, reason: "NotFound", message: "the server could not find the requested resource",
    hasDetails: true)

  package static let methodNotAllowed = APIStatus(
    code: 405, reason: "MethodNotAllowed",
    message: "the server does not allow this method on the requested resource", hasDetails: true)

  package static let modified =
    "the object has been modified; please apply your changes to the latest version and try again"

  static func alreadyExists(_ resource: GroupVersionResource, name: String) -> APIStatus {
    APIStatus(
      code: 409, reason: "AlreadyExists", message: "\(resource) \"\(name)\" already exists",
      kind: resource.resource, group: resource.group, name: name)
  }

  /// Why an object is not changed by who means another one of its name, or another version of it.
  ///
  /// - Parameter what: `UID` or `ResourceVersion`.
  static func preconditionFailed(
    _ what: String, _ resource: GroupVersionResource, namespace: String, name: String,
    asked: String, found: String
  ) -> APIStatus {
    let place = [resource.resource, namespace, name].filter { !$0.isEmpty }.joined(separator: "/")
    return .conflict(
      resource, name: name,
      "StorageError: invalid object, Code: 4, Key: /registry/\(place), ResourceVersion: 0, "
        + "AdditionalErrorMsg: Precondition failed: \(what) in precondition: \(asked), "
        + "\(what) in object meta: \(found)")
  }

  package static func forbidden(_ resource: GroupVersionResource, name: String, _ message: String)
    -> APIStatus
  {
    let quoted = name.isEmpty ? "" : " \(GoFormat.quoted(name))"
    return APIStatus(
      code: 403, reason: "Forbidden", message: "\(resource)\(quoted) is forbidden: \(message)",
      kind: resource.resource, group: resource.group, name: name)
  }

  /// What a request needs does not answer.
  package static func unavailable(_ message: String) -> APIStatus {
    APIStatus(code: 503, reason: "ServiceUnavailable", message: message)
  }

  /// What upstream passes on from its own code as it is.
  package static func withoutReason(_ message: String) -> APIStatus {
    APIStatus(code: 500, reason: "", message: message)
  }

  package static func internalError(_ message: String) -> APIStatus {
    APIStatus(
      code: 500, reason: "InternalError", message: "Internal error occurred: \(message)",
      causes: [Cause(reason: "", message: message, field: "")])
  }

  static func expired(_ message: String) -> APIStatus {
    APIStatus(code: 410, reason: "Expired", message: message)
  }

  static func tooOld(_ revision: Revision, oldest: Revision) -> APIStatus {
    expired("too old resource version: \(revision) (\(oldest))")
  }

  package static func tooLarge(_ revision: Revision, current: Revision) -> APIStatus {
    APIStatus(
      code: 504, reason: "Timeout",
      message: "Timeout: Too large resource version: \(revision), current: \(current)",
      causes: [
        Cause(
          reason: "ResourceVersionTooLarge", message: "Too large resource version", field: "")
      ],
      retryAfterSeconds: 1)
  }

  package init(_ error: StoreError) {
    switch error {
    case .unavailable(let message):
      self.init(
        code: 503, reason: "ServiceUnavailable",
        message: message.isEmpty ? "the store has no leader" : "storage is unavailable: \(message)",
        retryAfterSeconds: 1)
    case .compacted(let oldest):
      self = .expired("The requested resource version is too old, the oldest is \(oldest)")
    case .future(let current):
      self = .tooLarge(0, current: current)
    case .noSpace(let message):
      self.init(
        code: 507, reason: "InsufficientStorage", message: "the store is out of space: \(message)")
    case .invalid(let message):
      self.init(
        code: 413, reason: "RequestEntityTooLarge", message: "the store rejected the request: \(message)")
    case .stopped(let message):
      self.init(
        code: 503, reason: "ServiceUnavailable", message: "the store has stopped: \(message)",
        retryAfterSeconds: 1)
    }
  }
}
