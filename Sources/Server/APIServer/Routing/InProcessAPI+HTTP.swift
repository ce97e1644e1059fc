import JSONDocument
import KubernetesCore
import NIOHTTP1

// The HTTP form of in-process requests, for the filter chain and for aggregated APIs.

extension InProcessAPI.Target {
  func info(verb: String) -> RequestInfo {
    var info = RequestInfo()
    info.isResource = true
    info.verb = verb
    info.group = resource.group
    info.version = resource.version
    info.resource = resource.resource
    info.subresource = subresource
    info.namespace = namespace ?? ""
    info.name = name
    return info
  }

  /// Returns the percent-encoded path in a named group, with the non-empty parameters of `query`.
  func path(query: [(name: String, value: String)]) -> String {
    var segments = ["apis", resource.group, resource.version]
    if let namespace, !namespace.isEmpty { segments += ["namespaces", namespace] }
    segments += [resource.resource, name, subresource].filter { !$0.isEmpty }
    let parameters = query.filter { !$0.value.isEmpty }
      .map { "\($0.name)=\(percentEncoded($0.value))" }
    let path = "/" + segments.map(percentEncoded).joined(separator: "/")
    return parameters.isEmpty ? path : path + "?" + parameters.joined(separator: "&")
  }
}

extension ResourceOperation {
  struct HTTPForm {
    var method: HTTPMethod
    var body: (value: JSONValue, type: String)?
    var query: [(name: String, value: String)] = []
  }

  /// - Throws: 405 for an operation on a collection.
  func httpForm(fieldManager: String) throws(APIStatus) -> HTTPForm {
    let json = "application/json"
    switch self {
    case .get: return HTTPForm(method: .GET)
    case .create(let object): return HTTPForm(method: .POST, body: (object, json))
    case .update(let object, _): return HTTPForm(method: .PUT, body: (object, json))
    case .patch(.json(let patch)):
      return HTTPForm(method: .PATCH, body: (patch, "application/json-patch+json"))
    case .patch(.merge(let patch)):
      return HTTPForm(method: .PATCH, body: (patch, "application/merge-patch+json"))
    case .patch(.strategicMerge(let patch)):
      return HTTPForm(method: .PATCH, body: (patch, "application/strategic-merge-patch+json"))
    case .patch(.apply(let configuration, let force)):
      return HTTPForm(
        method: .PATCH, body: (configuration, APIRequest.applyType),
        query: [("fieldManager", fieldManager), ("force", String(force))])
    case .delete(let options):
      var body = options.object(isDryRun: false)
      body["apiVersion"] = "v1"
      return HTTPForm(method: .DELETE, body: (body, json))
    case .list, .deleteCollection: throw .methodNotAllowed
    }
  }
}

extension JSONValue {
  /// Parses the body of a response.
  ///
  /// - Throws: The response's `Status` unless it reports success.
  init(response bytes: [UInt8], status: Int, from path: String) throws(APIStatus) {
    let value = try? JSONValue(parsing: bytes)
    guard (200..<300).contains(status) else {
      if let value, value["kind"] == "Status" { throw APIStatus(object: value, code: status) }
      throw APIStatus(
        code: status, reason: status == 404 ? "NotFound" : "Unknown",
        message: "the server could not find the requested resource")
    }
    guard let value else { throw .internalError("the response from \(path) is not JSON") }
    self = value
  }
}

extension APIStatus {
  static func notADocument(_ path: String) -> APIStatus {
    .badRequest("\(path) is a stream, not a document")
  }
}
