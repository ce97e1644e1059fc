import JSONDocument

/// A route that the embedding process adds to the API server.
///
/// Its requests pass the whole filter chain. RBAC authorizes them as `nonResourceURLs`, with the
/// lowercase method as the verb.
public struct NonResourceRoute: Sendable {
  public enum Method: String, Sendable {
    case get = "GET"
    case post = "POST"
    case put = "PUT"
    case delete = "DELETE"
  }

  /// A thrown `APIStatus` becomes the response; any other error becomes a 500 with its description.
  public typealias Handler = @Sendable (NonResourceRequest) async throws -> NonResourceResponse

  public static let maximumPublicBodyBytes: Int = 64 * 1024

  public let method: Method
  public let path: String
  public let isPublic: Bool
  public let isLongRunning: Bool
  public let handler: Handler

  /// - Parameters:
  ///   - path: The exact path, outside `/api` and `/apis`.
  ///   - isPublic: Serves every client without authorization, also one without credentials. The
  ///     body is limited to `maximumPublicBodyBytes`. Invalid credentials still get 401.
  ///   - isLongRunning: Lifts the request timeout of 60 seconds and counts the request like a
  ///     watch until its response ends. The handler gets no request body.
  public init(
    _ method: Method, _ path: String, isPublic: Bool = false, isLongRunning: Bool = false,
    handler: @escaping Handler
  ) {
    self.method = method
    self.path = path
    self.isPublic = isPublic
    self.isLongRunning = isLongRunning
    self.handler = handler
  }
}

/// An authenticated and authorized request to a `NonResourceRoute`.
public struct NonResourceRequest: Sendable {
  /// The user after impersonation.
  public var user: UserInfo
  /// The first value of each query parameter, percent-decoded.
  public var query: [String: String]
  /// At most `HTTPLimits.maximumBodyBytes`.
  public var body: [UInt8]
  /// The connection's source address, on a public route. No header affects it.
  public var clientAddress: String?

  public init(user: UserInfo, query: [String: String] = [:], body: [UInt8] = []) {
    self.user = user
    self.query = query
    self.body = body
  }
}

/// The response of a `NonResourceRoute`.
public struct NonResourceResponse: Sendable {
  /// Sends one chunk and suspends until the client has read most of it.
  ///
  /// Throws `CancellationError` once the client has disconnected or has stopped reading for
  /// `HTTPLimits.stallSeconds`.
  public typealias ChunkWriter = @Sendable ([UInt8]) async throws -> Void

  public enum Body: Sendable {
    case bytes([UInt8])
    case stream(@Sendable (_ write: ChunkWriter) async throws -> Void)
  }

  public var status: Int
  public var contentType: String
  public var body: Body

  public init(status: Int = 200, contentType: String, bytes: [UInt8]) {
    self.status = status
    self.contentType = contentType
    body = .bytes(bytes)
  }

  public init(status: Int = 200, json: JSONValue) {
    self.init(status: status, contentType: "application/json", bytes: json.serialized())
  }

  /// Creates a 200 response whose body `stream` writes in chunks, without a time limit.
  ///
  /// `stream` runs exactly once, also if the client has gone, so it can release what the handler
  /// acquired. If it throws, the connection is reset and the client sees a truncated response.
  public init(
    contentType: String, stream: @escaping @Sendable (_ write: ChunkWriter) async throws -> Void
  ) {
    status = 200
    self.contentType = contentType
    body = .stream(stream)
  }
}

/// Changes the members of the store: takes a request body and returns a status and a response.
public typealias ClusterChange =
  @Sendable (_ body: [UInt8]) async -> (status: Int, body: JSONValue)

extension NonResourceRoute {
  /// The routes that report and change the members of the store.
  static func cluster(status: @escaping @Sendable () async -> JSONValue, change: ClusterChange?)
    -> [NonResourceRoute]
  {
    let report = NonResourceRoute(.get, "/taffrail/status") { _ in
      NonResourceResponse(json: await status())
    }
    guard let change else { return [report] }
    let members = NonResourceRoute(.post, "/taffrail/members") { request in
      let result = await change(request.body)
      return NonResourceResponse(status: result.status, json: result.body)
    }
    return [report, members]
  }
}
