import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// The settings of an API server that serves a copy of a stored state: read-only, or as a fork.
///
/// Such a server runs no background task and opens no connection, because the webhooks, APIServices
/// and Nodes of the state may name addresses that belong to something else now. It accepts only
/// client certificates, so the tokens in the state grant nothing.
public struct OfflineMode: Sendable {
  /// Names the state in errors, for example "revision 214".
  public var label: String
  /// The namespaces whose Secrets are stored without their values. They are served only as tables.
  public var redactedNamespaces: Set<String>
  /// The next step for a client that asks for those values.
  public var redactionAdvice: String
  /// Nil for a read-only server.
  package var fork: (any ForkDelegate)?
  /// Whether writes keep the fields that this version lacks, because the state is of a newer one.
  package var keepsUnknownFields: Bool = false

  public init(label: String, redactedNamespaces: Set<String> = [], redactionAdvice: String = "") {
    self.label = label
    self.redactedNamespaces = redactedNamespaces
    self.redactionAdvice = redactionAdvice
  }

  private var title: String { fork == nil ? "a read-only view of \(label)" : "a fork of \(label)" }

  /// - Throws: 405 for a request that needs a node and for a write to a read-only server, 403 for
  ///   redacted Secret values and for a component's read of an object that the copy may lack.
  func check(_ filtered: FilteredRequest) throws(APIStatus) {
    let info = filtered.info
    guard let request = filtered.http else {
      // A 404 would tell the garbage collector that an owner is gone.
      guard info.verb == "get",
        fork?.hides(
          Key(
            resource: info.resource, group: info.group, namespace: info.namespace, name: info.name))
          == true
      else { return }
      throw APIStatus(
        code: 403, reason: "Forbidden", message: "\(title) lacks the \(info.resource)")
    }
    if info.isConnect || info.subresource == "log" {
      throw rejection(
        "\(info.resource)/\(info.subresource) needs a running node; use the live cluster's kubeconfig"
      )
    }
    if info.isMutating, fork == nil, !Self.isSelfReview(info) {
      throw rejection(
        "write with the live cluster's kubeconfig, or restore objects with `taffrail revert`")
    }
    guard !info.isMutating, info.group.isEmpty, info.resource == "secrets",
      !Self.asksForTable(request),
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
      message: "this server is \(title); \(advice)")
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

extension OfflineMode: WebhookTransport {
  package func post(
    _ review: JSONValue, to client: AdmissionWebhook.Client, trusting authorities: [UInt8],
    timeoutSeconds: Int, _ state: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8] {
    if let fork {
      fork.record(skippedWebhook: client, isConversion: NeutralReview.isConversion(review))
      return NeutralReview.response(to: review).serialized()
    }
    throw WebhookError(
      message: "\(title) calls no webhook; request the stored version, as in "
        + "`kubectl get RESOURCE.VERSION.GROUP`")
  }
}
