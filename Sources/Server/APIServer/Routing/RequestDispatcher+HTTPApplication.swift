import HTTPServing
import KubernetesCore
import NIOCore
import NIOHTTP1

extension RequestDispatcher: HTTPApplication {
  var indexedHeaders: [String] { [FlowControl.schemaHeader, FlowControl.levelHeader] }

  func accept(_ head: HTTPRequestHead) -> any PendingRequest {
    AcceptedRequest(APIRequest(head: head, routes: routes), self)
  }

  func accept(_ head: HTTPRequestHead, clientAddress: () -> String?) -> any PendingRequest {
    var request =
      auditor?.request(head, routes: routes, clientAddress: clientAddress())
      ?? APIRequest(head: head, routes: routes)
    if request.info.access == .public { request.clientAddress = clientAddress() }
    return AcceptedRequest(request, self)
  }

  func response(to rejection: HTTPRejection) -> HTTPResponse { HTTPResponse(APIStatus(rejection)) }
}

/// An API request whose head is parsed, as the listener sees it.
private final class AcceptedRequest: PendingRequest {
  let policy: RequestPolicy
  private let head: APIRequest
  private let dispatcher: RequestDispatcher

  init(_ head: APIRequest, _ dispatcher: RequestDispatcher) {
    let info = head.info
    let isLongRunning = info.isLongRunning
    var policy = RequestPolicy(
      streamsBody: dispatcher.routes.streamsBody(info), isLongRunning: isLongRunning,
      isShort: !isLongRunning && (Self.isForOneObject(info) || info.access == .probe),
      maximumBodyBytes: info.access == .public ? NonResourceRoute.maximumPublicBodyBytes : .max)
    policy.auditID = head.audit?.id
    self.policy = policy
    self.head = head
    self.dispatcher = dispatcher
  }

  private static func isForOneObject(_ info: RequestInfo) -> Bool {
    switch info.verb {
    case "get", "create", "update", "patch", "delete": info.isResource
    default: false
    }
  }

  func timeout() -> RequestTimeout {
    do throws(APIStatus) {
      return .milliseconds(try RequestDeadline.milliseconds(head.query["timeout"]))
    } catch {
      return .invalid(HTTPResponse(error))
    }
  }

  func decideEarly(peer: PeerIdentity) -> EarlyDecision {
    var request = head
    request.peer = peer
    return dispatcher.decideEarly(request)
  }

  func rejected(with response: HTTPResponse, peer: PeerIdentity) {
    var request = head
    request.peer = peer
    dispatcher.audit(request, rejectedWith: response)
  }

  func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
    -> HTTPResponse
  {
    var request = head
    request.body = body
    request.streamed = streamed
    request.peer = peer
    return await dispatcher.respond(to: request)
  }
}
