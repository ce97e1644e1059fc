import NIOCore
import NIOHTTP1
import Testing

@testable import Outbound

struct ResponseParserTests {
  /// Feeds `text` in chunks of `size` bytes and then ends the connection. Returns a transcript.
  private func parse(_ text: String, method: HTTPMethod, size: Int) -> String {
    var (parser, buffer, transcript) = (ResponseParser(), ByteBuffer(), "")
    var input = ByteBuffer(string: text)
    parser.expect(method)
    do {
      while input.readableBytes > 0 {
        buffer.writeBytes(input.readBytes(length: min(size, input.readableBytes)) ?? [])
        while let part = try parser.next(from: &buffer) {
          switch part {
          case .head(let head):
            transcript += "\(head.status.code) " + head.headers.map { "\($0)=\($1) " }.joined()
          case .body(let bytes): transcript += String(buffer: bytes)
          case .end: transcript += "."
          }
        }
      }
      if try parser.finish(hasBytes: buffer.readableBytes > 0) { transcript += "." }
    } catch {
      transcript += "!" + error.description.prefix { $0 != "\"" }
    }
    return transcript
  }

  private static let chunked: String = "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n"

  @Test(arguments: [
    ("HTTP/1.1 200 OK\nA: b\n\tc \nX Y: z\n\nbody", "200 A=b c body."),
    ("HTTP/1.1 200\nContent-Length: 1\nContent-Length: 1\n\na", "200 Content-Length=1 a."),
    ("HTTP/1.1 200\nContent-Length: 1\n\nab", "200 Content-Length=1 a.!unsolicited response "),
    ("HTTP/1.1 200\nContent-Length: 2\n\na", "200 Content-Length=2 a!unexpected EOF"),
    ("HTTP/1.1 100 Continue\n\nHTTP/1.1 304 \nContent-Length: 5\n\n", "304 Content-Length=5 ."),
    ("HTTP/1.1 101 \n\nother protocol", "101 ."),
    ("HTTP/1.0 200 \nTransfer-Encoding: chunked\n\n1\r\n", "200 1\r\n."),
    (
      chunked + "Content-Length: 9\n\n1;x\r\na\r\nA \r\n0123456789\r\n0\r\nT: v\r\n\r\n",
      "200 Transfer-Encoding=chunked a0123456789."
    ),
    (chunked + "\n-1\r\n", "200 Transfer-Encoding=chunked !invalid chunk length "),
    (chunked + "\nffffffffffffffff\r\n", "200 Transfer-Encoding=chunked !invalid chunk length "),
    (chunked + "\n1\r\nabc", "200 Transfer-Encoding=chunked a!malformed chunked encoding"),
    (chunked + "Transfer-Encoding: chunked\n\n", "!unsupported transfer encoding: "),
    ("HTTP/1.1 200\nContent-Length: 99999999999999999999\n\n", "!bad Content-Length "),
    ("HTTP/1.1 200\nA: b\rc\n\n", "!malformed MIME header line: "),
    ("HTTP/1.1 200\n folded\n\n", "!malformed MIME header line: "),
    ("HTTP/1.1 2000\n\n", "!malformed HTTP status code "), ("HTTP/1.1 200", "!unexpected EOF"),
    ("", ""),
  ])
  func theResultDoesNotDependOnTheReads(response: String, transcript: String) {
    for size in [1, 2, 7, 1000] { #expect(parse(response, method: .GET, size: size) == transcript) }
  }

  @Test func aResponseToHEADHasNoBody() {
    let response = "HTTP/1.1 200\nContent-Length: 5\n\n"
    #expect(parse(response, method: .HEAD, size: 100) == "200 Content-Length=5 .")
  }

  @Test(arguments: ["a", "a: b\n", "\nHTTP/1.1 100\n"])
  func anEndlessHeadIsRejected(unit: String) {
    let count = ResponseParser.maximumHeadBytes / unit.utf8.count
    let response = "HTTP/1.1 100\n" + String(repeating: unit, count: count)
    #expect(parse(response, method: .GET, size: 512).hasSuffix("too long"))
  }
}
