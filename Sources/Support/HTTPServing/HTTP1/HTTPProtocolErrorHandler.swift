import NIOCore
import NIOHTTP1

/// Tells the sender of broken HTTP/1.1 what is wrong, unless an answer is on its way already;
/// NIO's decoder closes the connection afterwards.
final class HTTPProtocolErrorHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias InboundOut = HTTPServerRequestPart
  typealias OutboundIn = HTTPServerResponsePart
  typealias OutboundOut = HTTPServerResponsePart

  private let application: any HTTPApplication
  private let maximumHeaderBytes: Int
  private var isResponding = false

  init(_ application: any HTTPApplication, maximumHeaderBytes: Int) {
    self.application = application
    self.maximumHeaderBytes = maximumHeaderBytes
  }

  private func parts(of response: HTTPResponse) -> [HTTPServerResponsePart] {
    let bytes: [UInt8] = if case .bytes(let bytes) = response.body { bytes } else { [] }
    var head = HTTPResponseHead(
      version: .http1_1, status: response.status, headers: response.headers)
    head.headers.replaceOrAdd(name: "Content-Length", value: String(bytes.count))
    head.headers.replaceOrAdd(name: "Connection", value: "close")
    return [.head(head), .body(.byteBuffer(ByteBuffer(bytes: bytes))), .end(nil)]
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // What follows the last request is none.
    if let error = error as? HTTPParserError, error != .closedConnection, !isResponding {
      let rejection: HTTPRejection =
        error == .headerOverflow ? .headersTooLarge(limit: maximumHeaderBytes) : .malformed
      for part in parts(of: application.response(to: rejection)) {
        context.write(wrapOutboundOut(part), promise: nil)
      }
    }
    // An answer that has just been written ends with the connection.
    context.flush()
    context.fireErrorCaught(error)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    switch unwrapOutboundIn(data) {
    case .head(let head): isResponding = !head.isInformational
    case .body: break
    case .end: isResponding = false
    }
    context.write(data, promise: promise)
  }
}

extension HTTPResponseHead {
  fileprivate var isInformational: Bool { (100..<200).contains(status.code) }
}
