import HTTPServing
import JSONDocument
import NIOCore
import NIOHTTP1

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
    let pathRoute: PathRoute?
    let audit: RequestAudit?

    init(_ head: HTTPRequestHead, routes: RouteTable?, audit: (RequestInfo) -> RequestAudit?) {
      method = head.method
      let uri = head.uri
      let mark = uri.utf8.firstIndex(of: UInt8(ascii: "?")) ?? uri.endIndex
      let path = String(uri[..<mark])
      rawPath = path.hasPrefix("/") ? path : "/" + path
      query = QueryParameters(parsing: uri.utf8[mark...].dropFirst())
      headers = head.headers
      let typeText = headers.first(name: "content-type") ?? ""
      let isCanonical = typeText.isEmpty || typeText == "application/json"
      let type = isCanonical ? typeText : MediaType(typeText).type
      // Parameters alone are no type, but neither is it absent.
      contentType = type.isEmpty ? typeText : type
      var info = RequestInfo(method, rawPath, query)
      if method == .OPTIONS, uri == "*" { info.foregone = .serverWide }
      pathRoute = info.isResource ? nil : routes?.pathRoute(method, info.path)
      // The exceptions of a route hold only for its own method and spelling.
      if let pathRoute, pathRoute.accepts(method) {
        info.isLongRunningPath = pathRoute.isLongRunning
        if pathRoute.pattern == info.path { info.access = pathRoute.access }
      }
      self.info = info
      self.audit = audit(info)
    }

    init(_ other: Head, headers: HTTPHeaders) {
      method = other.method
      rawPath = other.rawPath
      query = other.query
      self.headers = headers
      contentType = other.contentType
      info = other.info
      pathRoute = other.pathRoute
      audit = other.audit
    }
  }

  private var head: Head
  /// Read whole, but for a request that is passed on.
  var body = ByteBuffer()
  var peer = PeerIdentity.none
  /// The connection's source address. Set only for a public route.
  var clientAddress: String?
  /// Of a request that is passed on.
  var streamed: StreamedRequest?

  /// - Parameters:
  ///   - routes: Resolves `pathRoute`.
  ///   - audit: Creates the request's audit record.
  init(
    head: HTTPRequestHead, routes: RouteTable? = nil,
    audit: (RequestInfo) -> RequestAudit? = { _ in nil }
  ) {
    self.head = Head(head, routes: routes, audit: audit)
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
  /// The route of a non-resource path.
  var pathRoute: PathRoute? { head.pathRoute }
  /// Nil if auditing is off, and for a request from this process.
  var audit: RequestAudit? { head.audit }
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

/// Encodes every byte except letters, digits, `-`, `.` and `_` as %XX.
func percentEncoded(_ text: String) -> String {
  var result = ""
  let digits = Array("0123456789ABCDEF")
  for byte in text.utf8 {
    let scalar = UnicodeScalar(byte)
    if scalar.isASCII,
      ("a"..."z").contains(scalar) || ("A"..."Z").contains(scalar)
        || ("0"..."9").contains(scalar) || scalar == "-" || scalar == "." || scalar == "_"
    {
      result.unicodeScalars.append(scalar)
    } else {
      result += "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
    }
  }
  return result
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
