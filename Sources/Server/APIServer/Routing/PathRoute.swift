import HTTPServing
import KubernetesCore
import NIOHTTP1

/// An authorized request for a non-resource path.
struct PathRequest: Sendable {
  var http: APIRequest
  var user: UserInfo

  var segments: [String] { http.info.path.split(separator: "/").map(String.init) }
  var accept: String? { http.headers.first(name: "accept") }

  /// Checks a request for a document that has only one media type.
  ///
  /// - Throws: 405 for a method other than GET, 406 if the client does not accept `type`.
  func checkAccept(_ type: String) throws(APIStatus) {
    guard http.method == .GET else { throw .methodNotAllowed }
    let accepted = MediaType.list(accept ?? "").map(\.type)
    guard accepted.isEmpty || accepted.contains(type) || accepted.contains("*/*") else {
      throw .noRepresentation(type)
    }
  }
}

/// A row of the route table for a non-resource path.
final class PathRoute: Sendable {
  typealias Handler = @Sendable (PathRequest) async throws(APIStatus) -> HTTPResponse

  /// The filters that a request for the route must pass.
  enum Access: Sendable {
    case authorized
    /// Accepts clients without credentials and allows them to GET, also before the roles exist.
    case probe
    /// Accepts clients without credentials and skips authorization.
    case `public`
  }

  /// The methods and spellings of the path that a route accepts, as in kube-apiserver.
  enum Matching: Sendable, Equatable {
    /// Any method, and no trailing slash.
    case plain
    case anyMethod
    /// GET. Other methods get 405 where GET succeeds, and GET's error elsewhere.
    case document
    case method(HTTPMethod)
  }

  /// A path in which `*` stands for one segment and a final `**` for one or more.
  let pattern: String
  let matching: Matching
  let access: Access
  let isLongRunning: Bool
  private let segments: [Substring]
  private let handler: Handler

  init(
    _ pattern: String, _ matching: Matching, access: Access = .authorized,
    isLongRunning: Bool = false, _ handler: @escaping Handler
  ) {
    self.pattern = pattern
    self.matching = matching
    self.access = access
    self.isLongRunning = isLongRunning
    segments = pattern.split(separator: "/")
    self.handler = handler
  }

  func matches(_ path: [Substring], hasTrailingSlash: Bool) -> Bool {
    if hasTrailingSlash, matching == .plain { return false }
    guard path.count == segments.count || path.count > segments.count && segments.last == "**"
    else { return false }
    return zip(segments, path).allSatisfy { $0 == $1 || $0 == "*" || $0 == "**" }
  }

  func accepts(_ method: HTTPMethod) -> Bool {
    if case .method(let only) = matching { method == only } else { true }
  }

  func respond(to request: PathRequest) async throws(APIStatus) -> HTTPResponse {
    guard accepts(request.http.method) else { throw .methodNotAllowed }
    let response = try await handler(request)
    if matching == .document, request.http.method != .GET, response.status == .ok {
      throw .methodNotAllowed
    }
    return response
  }
}
