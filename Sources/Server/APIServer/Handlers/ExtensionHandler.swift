import HTTPServing
import KubernetesCore
import Logging
import NIOCore
import NIOHTTP1

/// Serves the `NonResourceRoute`s of the embedding process.
struct ExtensionHandler: Sendable {
  /// The largest write to a response stream. Bounds the memory that a slow client holds.
  private static let sliceBytes: Int = 256 * 1024

  let stallSeconds: Int64
  let logger: Logger

  /// Returns the row of the route table for `route`.
  ///
  /// - Throws: `APIServerError.configuration` if the path is invalid or `earlier` routes it.
  func row(for route: NonResourceRoute, after earlier: [PathRoute]) throws -> PathRoute {
    let method = HTTPMethod(rawValue: route.method.rawValue)
    if let error = Self.error(in: route.path, method, after: earlier) {
      throw APIServerError.configuration(
        "cannot register the route \(method.rawValue) \(route.path): \(error)")
    }
    return PathRoute(
      route.path, .method(method), access: route.isPublic ? .public : .authorized,
      isLongRunning: route.isLongRunning
    ) { (request: PathRequest) async throws(APIStatus) in
      try await respond(to: request.http, user: request.user, route)
    }
  }

  private static func error(in path: String, _ method: HTTPMethod, after earlier: [PathRoute])
    -> String?
  {
    let segments = path.split(separator: "/")
    guard let first = segments.first, path == "/" + segments.joined(separator: "/"),
      !path.contains(where: { "*%?".contains($0) })
    else { return "the path must have the form /a/b, without wildcards, escapes or a query" }
    if first == "api" || first == "apis" { return "use a path outside /api and /apis" }
    let isTaken = earlier.contains {
      $0.matches(segments, hasTrailingSlash: false) && $0.accepts(method)
    }
    return isTaken ? "the path already has a route" : nil
  }

  private func respond(to request: APIRequest, user: UserInfo, _ route: NonResourceRoute)
    async throws(APIStatus) -> HTTPResponse
  {
    let query = Dictionary(request.query.pairs.map { ($0.name, $0.value) }) { first, _ in first }
    let result: NonResourceResponse
    do {
      var routed = NonResourceRequest(
        user: user, query: query, body: Array(request.body.readableBytesView))
      routed.clientAddress = request.clientAddress
      result = try await route.handler(routed)
    } catch let status as APIStatus {
      throw status
    } catch {
      throw .internalError("\(error)")
    }
    var response = HTTPResponse(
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
          if !stream.isClosed {
            logger.warning("the response to \(route.path) was cut short: \(error)")
          }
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
