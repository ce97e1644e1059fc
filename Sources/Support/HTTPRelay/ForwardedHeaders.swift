import NIOHTTP1

/// The headers of a message on its way through a proxy. Pure.
public enum ForwardedHeaders {
  /// What two ends of one connection say to each other (RFC 9110, section 7.6.1).
  private static let ofConnection = [
    "connection", "proxy-connection", "keep-alive", "proxy-authenticate", "proxy-authorization",
    "te", "trailer", "transfer-encoding", "upgrade",
  ]

  /// Whether a request asks for another protocol on its connection.
  public static func isUpgrade(_ headers: HTTPHeaders) -> Bool {
    headers.contains(name: "upgrade")
      && headers[canonicalForm: "connection"].contains { $0.lowercased() == "upgrade" }
  }

  /// What a backend is sent of a client's headers.
  ///
  /// - Parameters:
  ///   - client: the client's address, for `X-Forwarded-For`.
  ///   - mayHaveBody: whether a body may follow where no length is given.
  public static func request(_ headers: HTTPHeaders, client: String?, mayHaveBody: Bool)
    -> HTTPHeaders
  {
    let upgrade = isUpgrade(headers) ? headers.first(name: "upgrade") : nil
    var result = withoutConnection(headers)
    // The client was told to go on already.
    result.remove(name: "expect")
    if let upgrade {
      result.add(name: "Connection", value: "Upgrade")
      result.add(name: "Upgrade", value: upgrade)
    } else if !result.contains(name: "content-length"), mayHaveBody {
      result.add(name: "Transfer-Encoding", value: "chunked")
    }
    if let client {
      let before = result["x-forwarded-for"]
      result.replaceOrAdd(
        name: "X-Forwarded-For", value: (before + [client]).joined(separator: ", "))
    }
    return result
  }

  /// What a client is sent of a backend's headers.
  public static func response(_ head: HTTPResponseHead) -> HTTPHeaders {
    // An answer to an upgrade is the backend's word by word.
    head.status == .switchingProtocols ? head.headers : withoutConnection(head.headers)
  }

  private static func withoutConnection(_ headers: HTTPHeaders) -> HTTPHeaders {
    var result = headers
    for name in headers[canonicalForm: "connection"] { result.remove(name: String(name)) }
    for name in ofConnection { result.remove(name: name) }
    return result
  }
}
