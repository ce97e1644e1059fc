/// The encodings that a benchmark asks for. The defaults are those of client-go's typed clients.
public struct ClientEncoding: Sendable {
  var usesProtobuf: Bool
  var acceptsGzip: Bool

  public init(usesProtobuf: Bool = true, acceptsGzip: Bool = true) {
    self.usesProtobuf = usesProtobuf
    self.acceptsGzip = acceptsGzip
  }

  /// Returns the request with this client's `Accept` and `Accept-Encoding`.
  func accepting(_ request: LoadRequest) -> LoadRequest {
    var request = request
    if usesProtobuf { request.accept = LoadRequest.protobufOrJSON }
    request.acceptsGzip = acceptsGzip
    return request
  }

  /// Returns a JSON create request with its body in this client's encoding.
  func encoded(_ request: LoadRequest) throws -> LoadRequest {
    usesProtobuf ? try request.inProtobuf() : request
  }

  /// Reads the continue token from the first bytes of a list. It is empty on the last page.
  func continueToken(_ beginning: [UInt8]) -> String {
    guard usesProtobuf else {
      return APIBench.continueToken(String(decoding: beginning, as: UTF8.self))
    }
    // After the magic number: Unknown.raw, List.metadata and ListMeta.continue.
    let token = [2, 1, 3].reduce(beginning.dropFirst(4)) { Self.field($1, of: $0) }
    return String(decoding: token, as: UTF8.self)
  }

  /// Finds a field among the leading length-delimited fields of a message, which may be truncated.
  private static func field(_ number: UInt8, of message: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var rest = message
    while let tag = rest.popFirst(), tag & 7 == 2,
      let last = rest.prefix(5).firstIndex(where: { $0 < 0x80 })
    {
      let length = rest[...last].reversed().reduce(0) { $0 << 7 | Int($1 & 0x7f) }
      rest = rest[(last + 1)...]
      if tag >> 3 == number { return rest.prefix(length) }
      rest = rest.dropFirst(length)
    }
    return []
  }
}
