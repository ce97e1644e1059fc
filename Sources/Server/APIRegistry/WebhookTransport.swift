import JSONDocument
import Keyspace
import KubernetesRules

/// The connection to admission and conversion webhooks.
package protocol WebhookTransport: Sendable {
  /// Posts a review and returns the response body.
  ///
  /// - Parameters:
  ///   - authorities: the CA bundle in PEM; empty for the system's CAs.
  ///   - state: the state in which a Service reference is resolved.
  func post(
    _ review: JSONValue, to client: AdmissionWebhook.Client, trusting authorities: [UInt8],
    timeoutSeconds: Int, _ state: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8]
}

/// A webhook call that produced no usable response, in upstream's wording.
package struct WebhookError: Error {
  package let message: String

  package init(message: String) { self.message = message }
}
