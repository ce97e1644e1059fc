import HTTPRelay
import NIOCore
import NIOHTTP1

/// The code behind an `HTTPListener`. Both methods run on an event loop and must not block.
package protocol HTTPApplication: AnyObject, Sendable {
  /// The application's response headers whose values repeat, for HTTP/2's header table.
  var indexedHeaders: [String] { get }

  /// Parses the head of a request whose body has not been read yet.
  func accept(_ head: HTTPRequestHead) -> any PendingRequest

  /// As `accept(_:)`, which is the default, for an application that needs the client's IP address.
  func accept(_ head: HTTPRequestHead, clientAddress: () -> String?) -> any PendingRequest

  /// Renders an error that the listener detects itself.
  func response(to rejection: HTTPRejection) -> HTTPResponse
}

extension HTTPApplication {
  package func accept(_ head: HTTPRequestHead, clientAddress: () -> String?) -> any PendingRequest {
    accept(head)
  }
}

/// One request, from its head to its response. Only `respond` may suspend.
///
/// The protocol is class-bound, so that passing a request around allocates no box.
package protocol PendingRequest: AnyObject, Sendable {
  var policy: RequestPolicy { get }

  /// Returns the time limit until the response's head. Not called for a long-running request.
  func timeout() -> RequestTimeout

  /// Decides whether a large body is worth reading.
  func decideEarly(peer: PeerIdentity) -> EarlyDecision

  /// - Parameters:
  ///   - body: Empty for a request that is long-running or streams its body.
  ///   - streamed: Set if the policy streams the body.
  func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
    -> HTTPResponse

  /// Called instead of `respond` if the listener responds itself, or the client goes away.
  func rejected(with response: HTTPResponse, peer: PeerIdentity)
}

extension PendingRequest {
  package func rejected(with response: HTTPResponse, peer: PeerIdentity) {}
}

/// The way in which the listener reads and schedules a request.
package struct RequestPolicy: Sendable {
  /// Whether the body is handed over as it arrives instead of being buffered.
  package var streamsBody: Bool
  /// Whether the request has no timeout and does not delay a shutdown.
  package var isLongRunning: Bool
  /// Whether the work is bounded by the body's size, so that it may run on the event loop.
  package var isShort: Bool
  /// Lowers `HTTPLimits.maximumBodyBytes` for this request.
  package var maximumBodyBytes: Int
  /// The response's `Audit-Id`, if the application has chosen it.
  package var auditID: String?

  package init(
    streamsBody: Bool = false, isLongRunning: Bool = false, isShort: Bool = false,
    maximumBodyBytes: Int = .max
  ) {
    self.streamsBody = streamsBody
    self.isLongRunning = isLongRunning
    self.isShort = isShort
    self.maximumBodyBytes = maximumBodyBytes
  }
}

package enum RequestTimeout: Sendable {
  case milliseconds(Int64)
  /// The client asked for an invalid timeout and gets this response.
  case invalid(HTTPResponse)
}

package enum EarlyDecision: Sendable {
  /// Responds without reading the body.
  case answer(HTTPResponse)
  /// Reads the body, counting it against this user's fair share.
  case takeBody(of: String)
}

/// An error that the listener detects before or instead of the application.
package enum HTTPRejection: Error, Sendable {
  /// The bytes are not HTTP.
  case malformed
  case invalidHead(String)
  case unsupportedExpectation
  case unsupportedTransferEncoding
  case headersTooLarge(limit: Int)
  case bodyTooLarge(limit: Int)
  /// Too many requests wait to send their bodies.
  case tooManyBodies
  case timeout
  /// The connection or the stream ended before the request was served.
  case abandoned
}

/// The application's record of a verified client certificate.
package protocol VerifiedClient: AnyObject, Sendable {}

/// The result of verifying a connection's client certificate.
package enum PeerIdentity: Sendable {
  /// The client sent no certificate.
  case none
  case verified(any VerifiedClient)
  /// The certificate is not trusted, for the given reason.
  case rejected(String)
}

/// The parts of a request that is forwarded as it arrives.
package final class StreamedRequest: Sendable {
  package let body: IncomingBody
  /// The path and query as the client wrote them.
  package let uri: String
  /// The client's IP address.
  package let client: String?
  package let isHTTP2: Bool

  init(body: IncomingBody, uri: String, client: String?, isHTTP2: Bool) {
    self.body = body
    self.uri = uri
    self.client = client
    self.isHTTP2 = isHTTP2
  }
}
