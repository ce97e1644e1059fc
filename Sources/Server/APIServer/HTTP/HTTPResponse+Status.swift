import HTTPServing
import JSONDocument
import KubernetesCore
import NIOHTTP1

extension HTTPResponse {
  static let pageNotFound: HTTPResponse = HTTPResponse(
    text: "404 page not found\n", status: .notFound)

  init(json value: JSONValue, status: HTTPResponseStatus = .ok) {
    self.init(status: status, bytes: value.serialized())
  }

  init(_ failure: APIStatus) {
    self.init(json: failure.object, status: HTTPResponseStatus(statusCode: failure.code))
    if failure.retryAfterSeconds > 0 {
      headers.add(name: "Retry-After", value: String(failure.retryAfterSeconds))
    }
  }
}

extension APIStatus {
  init(_ rejection: HTTPRejection) {
    switch rejection {
    case .malformed:
      self = .badRequest(
        "malformed HTTP request: send GET, POST, PUT, PATCH or DELETE with a path over HTTP/1.1 "
          + "or HTTP/2, as kubectl does")
    case .invalidHead(let message): self = .badRequest(message)
    case .unsupportedExpectation:
      self = APIStatus(
        code: 417, reason: "ExpectationFailed",
        message: "unsupported Expect header; only 100-continue is supported")
    case .unsupportedTransferEncoding:
      self = APIStatus(
        code: 501, reason: "NotImplemented",
        message: "unsupported transfer encoding; only chunked is supported")
    case .headersTooLarge(let limit):
      self = APIStatus(
        code: 431, reason: "RequestHeaderFieldsTooLarge",
        message: "the request's path and headers are too large: limit is \(limit) bytes")
    case .bodyTooLarge(let limit):
      self = APIStatus(
        code: 413, reason: "RequestEntityTooLarge",
        message: "Request entity too large: limit is \(limit)")
    case .tooManyBodies: self = RequestLimiter.tooMany
    case .timeout: self = RequestDeadline.timeout
    case .abandoned: self = .badRequest("the connection ended before the request was served")
    }
  }
}
