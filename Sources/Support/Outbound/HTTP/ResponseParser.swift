import NIOCore
import NIOHTTP1

/// The parser of the HTTP/1 responses on one connection, by the rules of Go's `net/http`. Pure.
///
/// NIO's parser is stricter. It rejects, for one, the bare line feeds of a health endpoint that is
/// written with `echo`.
struct ResponseParser {
  private enum State {
    case idle, head
    case body(remaining: Int)
    case chunkSize
    case chunk(remaining: Int)
    case chunkEnd, trailers, untilClose
    /// The connection has changed to another protocol.
    case upgraded
  }

  /// The limit for a response's head, together with the 1xx responses before it, and for trailers.
  static let maximumHeadBytes: Int = 1 << 20
  private static let maximumChunkLineBytes: Int = 4096

  private var state: State = .idle
  private var method: HTTPMethod = .GET
  private var headParser: ResponseHeadParser = ResponseHeadParser()
  private var isUpgrade: Bool = false
  /// The bytes that lines may still take.
  private var budget: Int = 0
  /// The number of buffered bytes that are known to hold no line feed.
  private var scanned: Int = 0

  /// Announces a request. Requests are not pipelined.
  mutating func expect(_ method: HTTPMethod) {
    self.method = method
    (state, headParser, budget) = (.head, ResponseHeadParser(), Self.maximumHeadBytes)
  }

  /// Consumes the next part; nil if more bytes are needed. Informational responses are skipped.
  mutating func next(from buffer: inout ByteBuffer) throws(MalformedResponse)
    -> HTTPClientResponsePart?
  {
    while true {
      switch state {
      case .upgraded: return nil
      case .idle:
        guard buffer.readableBytes > 0 else { return nil }
        throw MalformedResponse("unsolicited response", buffer.readableBytesView)
      case .head:
        guard let line = try line(from: &buffer) else { return nil }
        guard var head = try headParser.receive(line: line.bytes) else { continue }
        headParser = ResponseHeadParser()
        let framing = try ResponseHeadParser.framing(of: &head, method: method)
        isUpgrade = head.status.code == 101
        guard head.status.code / 100 != 1 || isUpgrade else { continue }
        switch framing {
        case .length(let count): state = .body(remaining: count)
        case .chunked: (state, budget) = (.chunkSize, Self.maximumChunkLineBytes)
        case .untilClose: state = .untilClose
        }
        return .head(head)
      case .body(remaining: 0):
        state = isUpgrade ? .upgraded : .idle
        return .end(nil)
      case .body(let remaining):
        guard let bytes = Self.take(remaining, from: &buffer) else { return nil }
        state = .body(remaining: remaining - bytes.readableBytes)
        return .body(bytes)
      case .untilClose: return Self.take(.max, from: &buffer).map { .body($0) }
      case .chunkSize:
        guard let line = try line(from: &buffer) else { return nil }
        let size = try Self.chunkSize(line)
        (state, budget) = (size == 0 ? .trailers : .chunk(remaining: size), Self.maximumHeadBytes)
      case .chunk(let remaining):
        guard let bytes = Self.take(remaining, from: &buffer) else { return nil }
        let left = remaining - bytes.readableBytes
        state = left == 0 ? .chunkEnd : .chunk(remaining: left)
        return .body(bytes)
      case .chunkEnd:
        guard let end = buffer.readInteger(as: UInt16.self) else { return nil }
        guard end == 0x0D0A else { throw MalformedResponse("malformed chunked encoding") }
        (state, budget) = (.chunkSize, Self.maximumChunkLineBytes)
      case .trailers:
        guard let line = try line(from: &buffer) else { return nil }
        if line.bytes.isEmpty { state = .body(remaining: 0) }
      }
    }
  }

  /// Handles the end of the connection.
  ///
  /// - Parameter hasBytes: Whether unconsumed bytes remain.
  /// - Returns: Whether this completes a response.
  mutating func finish(hasBytes: Bool) throws(MalformedResponse) -> Bool {
    defer { state = .idle }
    switch state {
    case .untilClose: return true
    case .idle, .upgraded: return false
    case .head where !hasBytes && budget == Self.maximumHeadBytes: return false
    default: throw .truncated
    }
  }

  private static func take(_ limit: Int, from buffer: inout ByteBuffer) -> ByteBuffer? {
    buffer.readableBytes == 0 ? nil : buffer.readSlice(length: min(limit, buffer.readableBytes))
  }

  private mutating func line(from buffer: inout ByteBuffer) throws(MalformedResponse)
    -> (bytes: [UInt8], endsInCRLF: Bool)?
  {
    let feed = buffer.withUnsafeReadableBytes { [scanned] in $0[scanned...].firstIndex(of: 0x0A) }
    guard feed ?? buffer.readableBytes < budget else {
      throw MalformedResponse("the response's headers or chunk size are too long")
    }
    guard let feed, var bytes = buffer.readBytes(length: feed + 1) else {
      scanned = buffer.readableBytes
      return nil
    }
    (scanned, budget) = (0, budget - bytes.count)
    let endsInCRLF = bytes.dropLast().last == 0x0D
    bytes.removeLast(endsInCRLF ? 2 : 1)
    return (bytes, endsInCRLF)
  }

  private static func chunkSize(_ line: (bytes: [UInt8], endsInCRLF: Bool))
    throws(MalformedResponse) -> Int
  {
    guard line.endsInCRLF, !line.bytes.contains(0x0D) else {
      throw MalformedResponse("chunked line does not end with CRLF")
    }
    let digits = ResponseHeadParser.trimmed(line.bytes[...]).prefix { $0 != UInt8(ascii: ";") }
    guard line.bytes.first ?? 0 >= 0x30, digits.count <= 16,
      let size = Int(String(decoding: digits, as: UTF8.self), radix: 16)
    else { throw MalformedResponse("invalid chunk length", line.bytes) }
    return size
  }
}
