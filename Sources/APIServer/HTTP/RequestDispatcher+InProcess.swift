import JSONDocument
import KubernetesAPI
import NIOHTTP1

extension RequestDispatcher {
  /// Reads a path of the API for a caller in the same process, with the rights of `user`.
  ///
  /// - Throws: what the answer is where it is a failure.
  func read(path: String, as user: UserInfo) async throws(APIStatus) -> JSONValue {
    let request = APIRequest(
      head: HTTPRequestHead(
        version: .http1_1, method: .GET, uri: path, headers: ["Accept": "application/json"]))
    if let api = registry.aggregated.service(of: request.info) {
      _ = try permitted(request, request.info, user)
      return try await ask(api, .GET, path, as: user)
    }
    let response = await answer(request, request.info, user)
    var bytes: [UInt8] = []
    switch response.body {
    case .bytes(let all): bytes = all
    case .pieces(let pieces):
      while let piece = pieces.next() { bytes += piece.readableBytesView }
    case .stream, .upgraded: throw .badRequest("\(path) is a stream, not a document")
    }
    return try Self.document(bytes, status: Int(response.status.code), of: path)
  }

  /// Has another server read or change what it answers for, on behalf of `user`.
  ///
  /// - Throws: 404 where no other server answers for the path.
  func ask(
    _ method: HTTPMethod, _ path: String, as user: UserInfo, body: JSONValue?, contentType: String
  ) async throws(APIStatus) -> JSONValue {
    let head = HTTPRequestHead(version: .http1_1, method: method, uri: path)
    guard let api = registry.aggregated.service(of: APIRequest(head: head).info) else {
      throw .unknownResource
    }
    return try await ask(api, method, path, as: user, body: body, contentType: contentType)
  }

  private func ask(
    _ api: AggregatedService, _ method: HTTPMethod, _ path: String, as user: UserInfo,
    body: JSONValue? = nil, contentType: String = ""
  ) async throws(APIStatus) -> JSONValue {
    guard api.isAvailable, case .open(let endpoints) = try aggregation.way(to: api),
      let endpoint = endpoints.randomElement()
    else { throw .unavailable("the server for \(api.name) is not available") }
    let answer: AggregationClient.Answer
    do {
      answer = try await aggregation.send(
        method, path, body: body, as: user, to: endpoint, of: api,
        headers: body == nil ? [] : [("Content-Type", contentType)])
    } catch {
      throw .unavailable(error.message)
    }
    return try Self.document(answer.body, status: answer.status, of: path)
  }

  private static func document(_ bytes: [UInt8], status: Int, of path: String)
    throws(APIStatus) -> JSONValue
  {
    let value = try? JSONValue(parsing: bytes)
    guard (200..<300).contains(status) else {
      if let value, value["kind"] == "Status" { throw APIStatus(object: value, code: status) }
      throw APIStatus(
        code: status, reason: status == 404 ? "NotFound" : "Unknown",
        message: "the server could not find the requested resource")
    }
    guard let value else { throw .internalError("the response from \(path) is not JSON") }
    return value
  }
}
