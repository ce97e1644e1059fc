import Crypto
import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOHTTP1

/// Who may ask this node's agent what. The API knows: the agent asks it, and remembers the answer for
/// a while.
actor NodeAccess {
  /// Why a request is not answered.
  struct Refusal: Error, Hashable {
    var status: HTTPResponseStatus
    var message: String
  }

  /// Upstream's figures.
  private static let tokenSeconds: Int64 = 120
  private static let allowedSeconds: Int64 = 300
  private static let deniedSeconds: Int64 = 30
  private static let maximumAnswers = 4_096

  private struct Question: Hashable, Sendable {
    var client: ClientIdentity
    var verb: String
    var subresource: String
  }

  /// Creates a review and returns it with the API's answer.
  typealias Reviewer = @Sendable (GroupVersionResource, JSONValue) async throws -> JSONValue

  private let nodeName: String
  private let review: Reviewer
  /// By the digests of tokens, so that the agent's memory holds none for longer than it must.
  private var identities = ExpiringCache<[UInt8], ClientIdentity?>(maximumCount: maximumAnswers)
  private var answers = ExpiringCache<Question, Bool>(maximumCount: maximumAnswers)

  init(nodeName: String, review: @escaping Reviewer) {
    self.nodeName = nodeName
    self.review = review
  }

  /// - Parameter certificate: who the connection's certificate is for, if there is one.
  func check(_ request: KubeletRequest, certificate: ClientIdentity?) async throws(Refusal) {
    var known = certificate
    if known == nil, let token = request.bearerToken { known = await identity(of: token) }
    guard let known else { throw Refusal(status: .unauthorized, message: "Unauthorized") }
    if known.isAdministrator { return }
    let (verb, subresources) = (request.verb, request.subresources)
    // In upstream's words, which people look for.
    let what = "user=\(known.name), verb=\(verb), resource=nodes"
    for subresource in subresources {
      do {
        if try await isAllowed(Question(client: known, verb: verb, subresource: subresource)) {
          return
        }
      } catch {
        throw Refusal(
          status: .internalServerError,
          message: "Authorization error (\(what), subresource=\(subresource))")
      }
    }
    throw Refusal(
      status: .forbidden,
      message: "Forbidden (\(what), subresource(s)=[\(subresources.joined(separator: " "))])\n")
  }

  /// Nil: nobody's, or it can't be found out.
  private func identity(of token: String) async -> ClientIdentity? {
    let digest = Array(SHA256.hash(data: Array(token.utf8)))
    if let known = identities.value(for: digest, at: .now) { return known }
    let resource = GroupVersionResource(group: "authentication.k8s.io", resource: "tokenreviews")
    let question: JSONValue = [
      "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview",
      "spec": ["token": .string(token)],
    ]
    guard let answer = try? await review(resource, question) else { return nil }
    let identity = ClientIdentity(review: answer)
    identities.insert(identity, for: digest, seconds: Self.tokenSeconds, at: .now)
    return identity
  }

  private func isAllowed(_ question: Question) async throws -> Bool {
    if let known = answers.value(for: question, at: .now) { return known }
    let resource = GroupVersionResource(
      group: "authorization.k8s.io", resource: "subjectaccessreviews")
    let answer = try await review(
      resource, question.client.review(question.verb, question.subresource, node: nodeName))
    let isAllowed = answer.at("status", "allowed")?.boolValue ?? false
    answers.insert(
      isAllowed, for: question, seconds: isAllowed ? Self.allowedSeconds : Self.deniedSeconds,
      at: .now)
    return isAllowed
  }
}
