import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// The settings of an API server that serves a stored state and never acts on it.
///
/// Such a server runs no background task and opens no connection, because the webhooks, APIServices
/// and Nodes of the state may name addresses that belong to something else now. It accepts only
/// client certificates, so the tokens in the state grant nothing.
public struct ReadOnlyMode: Sendable {
  /// Names the state in errors, for example "revision 214".
  public var label: String
  /// The namespaces whose Secrets are stored without their values. They are served only as tables.
  public var redactedNamespaces: Set<String>
  /// The next step for a client that asks for those values.
  public var redactionAdvice: String

  public init(label: String, redactedNamespaces: Set<String> = [], redactionAdvice: String = "") {
    self.label = label
    self.redactedNamespaces = redactedNamespaces
    self.redactionAdvice = redactionAdvice
  }

  /// - Throws: 405 for a write or a request that needs a node, 403 for redacted Secret values.
  func check(_ request: APIRequest) throws(APIStatus) {
    let info = request.info
    if info.isConnect || info.subresource == "log" {
      throw rejection(
        "\(info.resource)/\(info.subresource) needs a running node; use the live cluster's kubeconfig"
      )
    }
    if info.isMutating, !Self.isSelfReview(info) {
      throw rejection(
        "write with the live cluster's kubeconfig, or restore objects with `taffrail log revert`")
    }
    guard info.group.isEmpty, info.resource == "secrets", !Self.asksForTable(request),
      info.namespace.isEmpty
        ? !redactedNamespaces.isEmpty : redactedNamespaces.contains(info.namespace)
    else { return }
    throw APIStatus(
      code: 403, reason: "Forbidden",
      message: "Secret values are redacted in this view of \(label); \(redactionAdvice)")
  }

  private func rejection(_ advice: String) -> APIStatus {
    APIStatus(
      code: 405, reason: "MethodNotAllowed",
      message: "this server is a read-only view of \(label); \(advice)")
  }

  /// Clients ask for their identity and permissions with a create that stores nothing.
  private static func isSelfReview(_ info: RequestInfo) -> Bool {
    ["authentication.k8s.io", "authorization.k8s.io"].contains(info.group)
      && info.resource.hasPrefix("selfsubject")
  }

  private static func asksForTable(_ request: APIRequest) -> Bool {
    let preferred = (request.headers.first(name: "accept") ?? "").prefix { $0 != "," }
    return preferred.contains("as=Table") && request.query["includeObject"] != "Object"
  }
}

extension ReadOnlyMode: WebhookTransport {
  package func post(
    _ review: JSONValue, to client: AdmissionWebhook.Client, trusting authorities: [UInt8],
    timeoutSeconds: Int, _ state: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8] {
    throw WebhookError(
      message: "a read-only view of \(label) calls no webhook; request the stored version, as in "
        + "`kubectl get RESOURCE.VERSION.GROUP`")
  }
}
