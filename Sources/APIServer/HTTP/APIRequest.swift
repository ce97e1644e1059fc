import HTTPRelay
import JSONDocument
import KubernetesAPI
import NIOCore
import NIOHTTP1
import TLSCredentials

/// One request as it came over HTTP/1.1 or HTTP/2.
struct APIRequest: Sendable {
  /// What the head says. One reference: a request is handed on many times, and its parts are dozens.
  private final class Head: Sendable {
    let method: HTTPMethod
    let rawPath: String
    let query: QueryParameters
    let headers: HTTPHeaders
    let contentType: String
    let info: RequestInfo

    init(_ head: HTTPRequestHead, routes: [NonResourceRoute]) {
      method = head.method
      let uri = head.uri
      let mark = uri.utf8.firstIndex(of: UInt8(ascii: "?")) ?? uri.endIndex
      let path = String(uri[..<mark])
      rawPath = path.hasPrefix("/") ? path : "/" + path
      query = QueryParameters(parsing: uri.utf8[mark...].dropFirst())
      headers = head.headers
      let typeText = headers.first(name: "content-type") ?? ""
      let type = MediaType(typeText).type
      // Parameters alone are no type, but neither is it absent.
      contentType = type.isEmpty ? typeText : type
      var info = RequestInfo(method, rawPath, query)
      if method == .OPTIONS, uri == "*" { info.foregone = .serverWide }
      if !info.isResource,
        let route = routes.first(where: { [path = info.path] in
          $0.path == path && $0.method.rawValue == head.method.rawValue
        })
      {
        info.isLongRunningPath = route.isLongRunning
        info.isPublicPath = route.isPublic
      }
      self.info = info
    }

    init(_ other: Head, headers: HTTPHeaders) {
      method = other.method
      rawPath = other.rawPath
      query = other.query
      self.headers = headers
      contentType = other.contentType
      info = other.info
    }
  }

  private var head: Head
  /// Read whole, but for a request that is passed on.
  var body = ByteBuffer()
  var peer = PeerIdentity.none
  /// Of a request that is passed on.
  var streamed: StreamedRequest?

  /// - Parameter routes: The routes of the embedding process.
  init(head: HTTPRequestHead, routes: [NonResourceRoute] = []) {
    self.head = Head(head, routes: routes)
  }

  var method: HTTPMethod { head.method }
  /// Percent-encoded, without the query.
  var rawPath: String { head.rawPath }
  var query: QueryParameters { head.query }
  var headers: HTTPHeaders {
    get { head.headers }
    set { head = Head(head, headers: newValue) }
  }
  /// The media type of the body, without parameters.
  var contentType: String { head.contentType }
  /// What path and method ask for.
  var info: RequestInfo { head.info }
  var userAgent: String { headers.first(name: "user-agent") ?? "" }
  /// The media type of the body as it is written: types of patches count as they stand.
  var writtenContentType: String {
    let text = headers.first(name: "content-type") ?? ""
    return Substring(text.utf8.prefix { $0 != UInt8(ascii: ";") }).trimmed
  }
  /// Whether it is a server-side apply.
  var isApply: Bool { method == .PATCH && contentType == Self.applyType }

  static let applyType = "application/apply-patch+yaml"
}

/// What a request brings with it that is passed on while it comes. An object, as most requests have
/// none and are copied with the room for it.
final class StreamedRequest: Sendable {
  let body: IncomingBody
  /// Path and query as they were written.
  let uri: String
  /// The address of the client.
  let client: String?
  let isHTTP2: Bool

  init(body: IncomingBody, uri: String, client: String?, isHTTP2: Bool) {
    self.body = body
    self.uri = uri
    self.client = client
    self.isHTTP2 = isHTTP2
  }
}

/// The parameters of a query string, in their order.
struct QueryParameters: Sendable {
  private(set) var pairs: [(name: String, value: String)] = []

  init(parsing text: Substring.UTF8View) {
    for part in text.split(separator: UInt8(ascii: "&")) {
      // As upstream: a part that can't be read says nothing.
      guard !part.contains(UInt8(ascii: ";")), hasOnlyEscapes(part) else { continue }
      let sides = part.split(
        separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
      guard let name = sides.first else { continue }
      pairs.append(
        (
          percentDecoded(name, plusIsSpace: true),
          sides.count > 1 ? percentDecoded(sides[1], plusIsSpace: true) : ""
        ))
    }
  }

  subscript(name: String) -> String? { pairs.first { $0.name == name }?.value }

  func all(_ name: String) -> [String] { pairs.filter { $0.name == name }.map(\.value) }

  /// As upstream reads booleans: present and neither `false`, in letters of any size, nor `0`.
  func isTrue(_ name: String) -> Bool {
    guard let value = self[name] else { return false }
    return value != "0" && value.lowercased() != "false"
  }
}

/// What a hexadecimal digit stands for.
private func hexadecimalValue(_ byte: UInt8) -> UInt8? {
  switch byte {
  case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
  case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
  case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
  default: nil
  }
}

/// Whether two hexadecimal digits follow each `%`.
func hasOnlyEscapes(_ bytes: some Collection<UInt8>) -> Bool {
  var missing = 0
  for byte in bytes {
    if missing > 0 {
      guard hexadecimalValue(byte) != nil else { return false }
      missing -= 1
    } else if byte == UInt8(ascii: "%") {
      missing = 2
    }
  }
  return missing == 0
}

/// Decodes %XX; bytes that are no valid escape stay as they are.
func percentDecoded(_ bytes: some Collection<UInt8>, plusIsSpace: Bool = false) -> String {
  let input = Array(bytes)
  var output: [UInt8] = []
  output.reserveCapacity(input.count)
  var position = 0
  while position < input.count {
    let byte = input[position]
    if byte == UInt8(ascii: "%"), position + 2 < input.count,
      let high = hexadecimalValue(input[position + 1]),
      let low = hexadecimalValue(input[position + 2])
    {
      output.append(high << 4 | low)
      position += 3
      continue
    }
    output.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
    position += 1
  }
  return String(decoding: output, as: UTF8.self)
}

/// Who is at the other end of the connection, by its TLS certificate.
final class PeerIdentity: Sendable {
  enum Kind: Sendable {
    /// No certificate was sent.
    case none
    /// A certificate that the client CA vouches for.
    case verified(UserInfo, CertificateValidity)
    /// A certificate that nobody vouches for, and why.
    case rejected(String)
  }

  let kind: Kind
  init(_ kind: Kind) { self.kind = kind }

  static let none = PeerIdentity(.none)
}

/// A long body: `next` makes its next piece, on the connection's event loop; `nil` at the end.
struct ResponsePieces: Sendable {
  var next: @Sendable () -> ByteBuffer?

  init(_ next: @escaping @Sendable () -> ByteBuffer?) { self.next = next }

  /// Those of bytes that are there, and that many clients may ask for.
  ///
  /// - Parameter endsLine: whether a line break follows them.
  init(_ bytes: [UInt8], endsLine: Bool) {
    let position = LockedValue(0)
    next = {
      let start = position.get()
      guard start < bytes.count else { return nil }
      let end = min(start + ListPieces.largeBytes, bytes.count)
      position.set(end)
      var piece = ByteBuffer(bytes: bytes[start..<end])
      if endsLine, end == bytes.count { piece.writeInteger(UInt8(ascii: "\n")) }
      return piece
    }
  }
}

/// The answer to a request.
struct APIResponse: Sendable {
  enum Body: Sendable {
    case bytes([UInt8])
    /// Made piece by piece while the client takes it, so that a long answer to a slow client
    /// occupies no more than a piece.
    case pieces(ResponsePieces)
    /// Written piece by piece after the head; the closure gets the open stream and returns at
    /// once or when the stream is done, and sees to `finish()` itself.
    case stream(@Sendable (ResponseStream) async -> Void)
    /// The connection goes over to what a backend has agreed to speak, carried by WebSocket messages
    /// where there is a payload.
    case upgraded(BackendExchange, PodStreamUpgrade.Payload?)
  }

  /// Of an answer with an object.
  private static let usualHeaders = 8

  var status: HTTPResponseStatus
  var headers: HTTPHeaders
  var body: Body
  /// Whether a line break follows the bytes of the body.
  var endsLine = false

  init(
    status: HTTPResponseStatus = .ok, contentType: String = "application/json", bytes: [UInt8]
  ) {
    self.status = status
    headers = HTTPHeaders()
    headers.reserveCapacity(Self.usualHeaders)
    headers.add(name: "Content-Type", value: contentType)
    body = .bytes(bytes)
  }

  init(json value: JSONValue, status: HTTPResponseStatus = .ok) {
    self.init(status: status, bytes: value.serialized())
  }

  init(text: String, status: HTTPResponseStatus = .ok) {
    self.init(
      status: status, contentType: "text/plain; charset=utf-8", bytes: Array(text.utf8))
    headers.add(name: "X-Content-Type-Options", value: "nosniff")
  }

  init(_ failure: APIStatus) {
    self.init(json: failure.object, status: HTTPResponseStatus(statusCode: failure.code))
    if failure.retryAfterSeconds > 0 {
      headers.add(name: "Retry-After", value: String(failure.retryAfterSeconds))
    }
  }

  init(
    contentType: String, stream: @escaping @Sendable (ResponseStream) async -> Void
  ) {
    status = .ok
    headers = ["Content-Type": contentType]
    body = .stream(stream)
  }
}
