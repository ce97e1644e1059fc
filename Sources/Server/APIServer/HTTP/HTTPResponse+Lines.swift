import HTTPServing
import JSONDocument
import NIOCore

// Objects end their line, or stand in many where a person reads them.
extension HTTPResponse {
  /// The response as upstream lays out an object for who asks.
  func laidOut(for request: APIRequest) -> HTTPResponse {
    let isFailure = status.code >= 400
    guard isFailure || !Self.isDocument(request.info),
      headers.first(name: "content-type")?.hasPrefix("application/json") == true
    else { return self }
    // What a backend says is as it has it.
    if request.streamed != nil, case .bytes(let bytes) = body, bytes.isEmpty { return self }
    var response = self
    let isInLines = !isFailure && ["/", "/index.html", "/version"].contains(request.info.path)
    guard isInLines || request.wantsLines else {
      response.endsLine = true
      return response
    }
    switch body {
    case .bytes(let bytes):
      var indenter = BoundedIndenter()
      response.body = .bytes(indenter.lines(of: bytes))
    case .pieces(let pieces):
      let shared = LockedValue((indenter: BoundedIndenter(), rest: ByteBuffer()))
      response.body = .pieces(
        ResponsePieces {
          var (indenter, rest) = shared.get()
          if rest.readableBytes == 0 {
            guard let piece = pieces.next() else { return nil }
            rest = piece
          }
          // Indenting is slow, and a chunk cannot yield the loop.
          let input = rest.readBytes(length: min(rest.readableBytes, 32 << 10)) ?? []
          let output = indenter.lines(of: input)
          shared.set((indenter, rest))
          return ByteBuffer(bytes: output)
        })
    case .stream, .upgraded: break
    }
    return response
  }

  /// What others than Kubernetes define is as they have it.
  private static func isDocument(_ info: RequestInfo) -> Bool {
    !info.isResource
      && ["/openapi", "/openid", "/.well-known"].contains { info.path.hasPrefix($0) }
  }
}

extension APIRequest {
  /// Whether JSON is to stand in lines: as the request says, else for browsers and tools of the
  /// command line.
  var wantsLines: Bool {
    if let asked = query["pretty"], !asked.isEmpty { return asked.isTrueToGo }
    let agent = userAgent
    return ["curl", "Wget", "Mozilla/5.0"].contains { agent.hasPrefix($0) }
  }
}
