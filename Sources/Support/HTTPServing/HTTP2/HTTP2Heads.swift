import HTTPRelay
import NIOHPACK
import NIOHTTP1
import NIOHTTP2

/// Heads of HTTP/2 as those of HTTP/1.1, so that requests are handled alike.
enum HTTP2Heads {
  /// Reads and checks a request's head in one pass; the library's own check, which is off, takes as
  /// long as to decode it.
  ///
  /// - Returns: nil where it is malformed (RFC 9113, section 8.2.1 to 8.3.1): the stream has to be reset.
  static func request(_ block: HTTP2Frame.FramePayload.Headers) -> HTTPRequestHead? {
    var method: String?
    var path: String?
    var scheme: String?
    var authority: String?
    var headers = HTTPHeaders()
    var cookies: [String] = []
    headers.reserveCapacity(block.headers.count)
    var hasHost = false
    var hasLength = false
    for (name, value, _) in block.headers {
      if name.utf8.first == UInt8(ascii: ":") {
        // All of these come first, and once.
        guard headers.isEmpty, cookies.isEmpty, HTTPFieldRules.isWord(value) else { return nil }
        switch name {
        case ":method" where method == nil: method = value
        case ":path" where path == nil: path = value
        case ":scheme" where scheme == nil: scheme = value
        case ":authority" where authority == nil: authority = value
        default: return nil
        }
        continue
      }
      guard HTTPFieldRules.isLowerCaseName(name), HTTPFieldRules.isValue(value) else { return nil }
      switch name {
      // A backend must not have to choose between two of these.
      case "host":
        guard !hasHost else { return nil }
        hasHost = true
      case "content-length":
        guard !hasLength, HTTPFieldRules.isNumber(value) else { return nil }
        hasLength = true
      // In HTTP/1.1 they are one field again (RFC 9113, section 8.2.3).
      case "cookie":
        cookies.append(value)
        continue
      case "te" where value != "trailers": return nil
      case _ where isOfConnection(name): return nil
      default: break
      }
      headers.add(name: name, value: value)
    }
    guard let method, let path, scheme != nil else { return nil }
    if !cookies.isEmpty { headers.add(name: "cookie", value: cookies.joined(separator: "; ")) }
    if let authority, !hasHost { headers.add(name: "host", value: authority) }
    let verb = HTTPMethod(rawValue: method)
    if !block.endStream, !hasLength, verb != .GET, verb != .HEAD, verb != .DELETE {
      // Whoever passes the request on has to say so.
      headers.add(name: "transfer-encoding", value: "chunked")
    }
    return HTTPRequestHead(
      version: HTTPVersion(major: 2, minor: 0), method: verb, uri: path, headers: headers)
  }

  /// How the names that this server writes are sent. Their length tells nearly all of them apart, for less than
  /// a look into a dictionary.
  private static func known(_ name: String) -> (name: String, indexing: HPACKIndexing)? {
    // What each answer has a value of its own for is not indexed. Were that kept for later answers, it would
    // push out what comes again, and be searched through each time; and how much is kept is for the client to say.
    switch name.utf8.count {
    case 4 where name == "Date": ("date", .nonIndexable)
    case 4 where name == "ETag": ("etag", .nonIndexable)
    case 4 where name == "Vary": ("vary", .indexable)
    case 7 where name == "Warning": ("warning", .nonIndexable)
    case 8 where name == "Audit-Id": ("audit-id", .nonIndexable)
    case 8 where name == "Location": ("location", .nonIndexable)
    case 12 where name == "Content-Type": ("content-type", .indexable)
    case 13 where name == "Cache-Control": ("cache-control", .indexable)
    case 14 where name == "Content-Length": ("content-length", .nonIndexable)
    default: nil
    }
  }

  /// What only a connection of HTTP/1.1 can be told (RFC 9113, section 8.2.2).
  private static func isOfConnection(_ name: String) -> Bool {
    switch name {
    case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade": true
    default: false
    }
  }

  /// - Parameter isFirst: whether it is the connection's first: the client is to remember all names.
  /// - Parameter indexed: The application's `indexedHeaders`, each with its lowercase form.
  static func answer(
    _ head: HTTPResponseHead, isFirst: Bool, indexed: [(name: String, lowercased: String)] = []
  ) -> HPACKHeaders {
    var block = HPACKHeaders()
    block.reserveCapacity(head.headers.count + 1)
    block.add(name: ":status", value: head.status == .ok ? "200" : String(head.status.code))
    for (name, value) in head.headers {
      guard HTTPFieldRules.isValue(value) else { continue }
      if let known = known(name) {
        block.add(
          name: known.name, value: value, indexing: isFirst ? .indexable : known.indexing)
      } else if let known = indexed.first(where: {
        $0.name.utf8.count == name.utf8.count && $0.name == name
      }) {
        block.add(name: known.lowercased, value: value, indexing: .indexable)
      } else {
        let name = name.lowercased()
        // What a backend has said.
        guard !isOfConnection(name), HTTPFieldRules.isLowerCaseName(name) else { continue }
        block.add(name: name, value: value, indexing: .nonIndexable)
      }
    }
    return block
  }
}
