import NIOHTTP1

/// A response that Go's HTTP client would reject too.
public struct MalformedResponse: Error, Sendable, Hashable, CustomStringConvertible {
  public let description: String

  init(_ description: String) { self.description = description }

  /// Quotes the start of the text that the server sent.
  init(_ reason: String, _ bytes: some Sequence<UInt8>) {
    description = "\(reason) \"\(String(escaping: bytes.prefix(80)))\""
  }

  static let truncated: MalformedResponse = MalformedResponse("unexpected EOF")
}

/// The parser of a response's status line and headers, by the rules of Go's `net/http`. Pure.
///
/// The result has at most one framing header, so that a relay cannot pass on an ambiguous message.
struct ResponseHeadParser {
  enum Framing: Equatable {
    case length(Int)
    case chunked
    case untilClose
  }

  private static let tokenSymbols: Set<UInt8> = Set("!#$%&'*+-.^_`|~ ".utf8)

  private var head: HTTPResponseHead?
  private var fields: [(name: String, value: [UInt8])] = []

  /// Consumes a line without its line break. Returns the head after the empty line.
  mutating func receive(line: [UInt8]) throws(MalformedResponse) -> HTTPResponseHead? {
    guard var head else {
      head = try Self.statusLine(line)
      return nil
    }
    guard let first = line.first else {
      // Go accepts a name with a space, and never takes it for a header that it knows.
      head.headers = HTTPHeaders(
        fields.filter { !$0.name.contains(" ") }.map {
          ($0.name, String(decoding: Self.trimmed($0.value[...]), as: UTF8.self))
        })
      return head
    }
    let invalid = { MalformedResponse("malformed MIME header line:", line) }
    guard line.allSatisfy({ $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 }) else { throw invalid() }
    if Self.isBlank(first) {
      guard !fields.isEmpty else { throw invalid() }
      fields[fields.count - 1].value += [0x20] + Self.trimmed(line[...])
      return nil
    }
    guard let colon = line.firstIndex(of: UInt8(ascii: ":")), colon > 0,
      line[..<colon].allSatisfy(Self.isNameByte)
    else { throw invalid() }
    let name = String(decoding: line[..<colon], as: UTF8.self)
    fields.append((name, Array(Self.trimmed(line[(colon + 1)...]))))
    return nil
  }

  /// Decides how the body ends, and removes the framing headers that do not count.
  static func framing(of head: inout HTTPResponseHead, method: HTTPMethod)
    throws(MalformedResponse) -> Framing
  {
    var encodings = head.headers["transfer-encoding"]
    if (head.version.major, head.version.minor) < (1, 1) {
      head.headers.remove(name: "transfer-encoding")
      encodings = []
    }
    guard encodings.isEmpty || encodings.map({ $0.utf8.asciiLowercased }) == [Array("chunked".utf8)]
    else {
      throw MalformedResponse(
        "unsupported transfer encoding:", encodings.joined(separator: ", ").utf8)
    }
    let lengths = head.headers["content-length"]
    var framing = Framing.untilClose
    if let text = lengths.first {
      guard lengths.allSatisfy({ $0 == text }), text.utf8.allSatisfy(isDigit), let count = Int(text)
      else { throw MalformedResponse("bad Content-Length", lengths.joined(separator: ", ").utf8) }
      if lengths.count > 1 { head.headers.replaceOrAdd(name: "Content-Length", value: text) }
      framing = .length(count)
    }
    if !encodings.isEmpty {
      head.headers.remove(name: "content-length")
      framing = .chunked
    }
    let code = head.status.code
    return method == .HEAD || code / 100 == 1 || code == 204 || code == 304 ? .length(0) : framing
  }

  private static func statusLine(_ line: [UInt8]) throws(MalformedResponse) -> HTTPResponseHead {
    guard let space = line.firstIndex(of: 0x20) else {
      throw MalformedResponse("malformed HTTP response", line)
    }
    let rest = line[space...].drop { $0 == 0x20 }
    let code = rest.prefix { $0 != 0x20 }
    guard code.count == 3, code.allSatisfy(isDigit) else {
      throw MalformedResponse("malformed HTTP status code", code)
    }
    guard space == 8, line.starts(with: "HTTP/".utf8), isDigit(line[5]),
      line[6] == UInt8(ascii: "."), isDigit(line[7])
    else { throw MalformedResponse("malformed HTTP version", line[..<space]) }
    return HTTPResponseHead(
      version: HTTPVersion(major: Int(line[5] - 0x30), minor: Int(line[7] - 0x30)),
      status: HTTPResponseStatus(
        statusCode: code.reduce(0) { $0 * 10 + Int($1 - 0x30) },
        reasonPhrase: String(escaping: rest.dropFirst(4).prefix(256))))
  }

  private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
  private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    isDigit(byte) || (0x61...0x7A).contains(byte | 0x20) || tokenSymbols.contains(byte)
  }

  static func trimmed(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var bytes = bytes.drop(while: isBlank)
    while let last = bytes.last, isBlank(last) { bytes.removeLast() }
    return bytes
  }
}
