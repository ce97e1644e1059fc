import KubernetesAPI
import Logging
import NIOCore
import NIOHTTP1

/// Serves the `NonResourceRoute`s of the embedding process.
struct ExtensionHandler: Sendable {
  /// The largest write to a response stream. Bounds the memory that a slow client holds.
  private static let sliceBytes: Int = 256 * 1024

  let routes: [NonResourceRoute]
  private let stallSeconds: Int64
  private let logger: Logger

  /// - Throws: `APIServerError.configuration` for a route that is invalid or registered twice.
  init(routes: [NonResourceRoute], stallSeconds: Int64, logger: Logger) throws {
    for (index, route) in routes.enumerated() {
      guard let error = Self.error(in: route, after: routes[..<index]) else { continue }
      throw APIServerError.configuration(
        "cannot register the route \(route.method.rawValue) \(route.path): \(error)")
    }
    self.routes = routes
    self.stallSeconds = stallSeconds
    self.logger = logger
  }

  private static func error(in route: NonResourceRoute, after earlier: ArraySlice<NonResourceRoute>)
    -> String?
  {
    let segments = route.path.split(separator: "/")
    guard let first = segments.first, route.path == "/" + segments.joined(separator: "/"),
      !route.path.contains(where: { "*%?".contains($0) })
    else { return "the path must have the form /a/b, without wildcards, escapes or a query" }
    if first == "api" || first == "apis" { return "use a path outside /api and /apis" }
    if earlier.contains(where: { $0.path == route.path && $0.method == route.method }) {
      return "it is already registered"
    }
    return nil
  }

  /// - Throws: 405 if `path` has no route for the request's method, or the handler's error.
  func respond(to request: APIRequest, path: String, user: UserInfo) async throws(APIStatus)
    -> APIResponse
  {
    let method = request.method.rawValue
    guard let route = routes.first(where: { $0.path == path && $0.method.rawValue == method })
    else { throw .methodNotAllowed }
    let query = Dictionary(request.query.pairs.map { ($0.name, $0.value) }) { first, _ in first }
    let result: NonResourceResponse
    do {
      result = try await route.handler(
        NonResourceRequest(user: user, query: query, body: Array(request.body.readableBytesView)))
    } catch let status as APIStatus {
      throw status
    } catch {
      throw .internalError("\(error)")
    }
    var response = APIResponse(
      status: HTTPResponseStatus(statusCode: result.status), contentType: result.contentType,
      bytes: [])
    switch result.body {
    case .bytes(let bytes): response.body = .bytes(bytes)
    case .stream(let produce):
      response.body = .stream { stream in
        do {
          try await produce { try await send($0, to: stream) }
          stream.finish()
        } catch {
          if !stream.isClosed { logger.warning("the response to \(path) was cut short: \(error)") }
          stream.abort()
        }
      }
    }
    return response
  }

  private func send(_ chunk: [UInt8], to stream: ResponseStream) async throws {
    for start in stride(from: 0, to: chunk.count, by: Self.sliceBytes) {
      let slice = chunk[start..<min(start + Self.sliceBytes, chunk.count)]
      guard stream.write(ByteBuffer(bytes: slice)) else { throw CancellationError() }
      let stall = stream.eventLoop.scheduleTask(in: .seconds(stallSeconds)) { stream.abort() }
      await stream.waitUntilTaken()
      stall.cancel()
    }
    if stream.isClosed { throw CancellationError() }
  }
}
