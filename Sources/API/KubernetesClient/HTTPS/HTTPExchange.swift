import HTTPRelay
import KubernetesCore
import NIOCore
import NIOHTTP1

/// One request, and where its answer goes.
struct HTTPExchange: Sendable {
  struct Request: Sendable {
    var head: HTTPRequestHead
    var body: [UInt8]?
    /// For the whole exchange.
    var timeout: TimeAmount
    /// The longest time without a byte of the response; nil for no limit.
    var silenceTimeout: TimeAmount?
    /// With HTTP/2, the longest time without a byte on the connection. A PING goes out halfway.
    var pingTimeout: TimeAmount?
    /// Whether `timeout` restarts with each chunk of the response.
    var extendsOnProgress: Bool = false
    /// Whether the caller resumes a response that ends early, so that it can change connections.
    var isWatch: Bool = false
    /// Called on the connection's event loop with each chunk of a successful response's body, and
    /// with nil after the last chunk of one read. An error thrown ends the exchange with it. Nil:
    /// the body is collected into the response.
    var receive: (@Sendable (ByteBuffer?) throws -> Void)?

    /// - Throws: 400 for a path or header with a character that HTTP forbids.
    func validate() throws(APIStatus) {
      do { try OutgoingRequest.validate(head) } catch { throw .badRequest(error.description) }
    }
  }

  let request: Request
  let promise: EventLoopPromise<HTTPAnswer>

  init(_ request: Request, promise: EventLoopPromise<HTTPAnswer>) {
    self.request = request
    self.promise = promise
  }
}

/// What a server answered.
public struct HTTPAnswer: Sendable {
  public var status: Int
  public var headers: [(name: String, value: String)]
  /// Empty for a streamed answer.
  public var body: [UInt8]
  /// Whether the connection can take another request.
  var keepsAlive: Bool

  /// The first header of that name, in any case.
  public func header(_ name: String) -> String? {
    headers.first { $0.name.lowercased() == name.lowercased() }?.value
  }
}

/// Why there is no answer.
enum HTTPFailure: Error, Sendable, CustomStringConvertible {
  /// The request never left, or the server refused it unprocessed: any verb can be retried.
  case neverSent(String)
  /// The connection went away after the request was sent: whether it took effect is unknown.
  case lost(String)
  case timedOut(seconds: Int64)
  /// Nothing arrived for this long, so the connection is presumed dead.
  case silent(seconds: Int64)
  case tooLarge(limitBytes: Int)

  var description: String {
    switch self {
    case .neverSent(let why): "cannot reach the server: \(why)"
    case .lost(let why): "the connection was lost before the response: \(why)"
    case .timedOut(let seconds): "no response within \(seconds) s"
    case .silent(let seconds): "the connection was silent for \(seconds) s"
    case .tooLarge(let limit): "the response exceeds \(limit) bytes"
    }
  }
}
