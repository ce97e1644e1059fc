import HTTPRelay
import NIOCore
import NIOHTTP1

// Requests whose bodies are passed on while they come.
extension HTTPRequestHandler {
  func answerExpectation(_ head: HTTPRequestHead, _ transport: any RequestTransport) {
    guard head.headers.first(name: "expect")?.lowercased() == "100-continue" else { return }
    transport.write(
      .head(HTTPResponseHead(version: head.version, status: .continue)), promise: nil)
    transport.flush()
  }

  /// Answers a request whose body is still to come.
  func passOn(
    _ request: any PendingRequest, _ head: HTTPRequestHead, _ transport: any RequestTransport
  ) {
    answerExpectation(head, transport)
    // Writing may have ended the connection.
    guard self.transport != nil else { return }
    let incoming = IncomingBody(eventLoop: transport.eventLoop) { [weak self] in
      self?.transport?.readOn()
    }
    self.incoming = incoming
    let streamed = StreamedRequest(
      body: incoming, uri: head.uri, client: transport.clientAddress, isHTTP2: transport.isHTTP2)
    respond(to: head, request, Content(streamed: streamed), transport)
  }
}
