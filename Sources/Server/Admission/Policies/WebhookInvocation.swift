import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import Logging

/// The webhook configurations of one kind, compiled and cached.
struct WebhookConfigurations: Sendable {
  private let prefix: Key
  private let compiled: CompiledObjects<[AdmissionWebhook]> = CompiledObjects {
    AdmissionWebhook.all(of: $0)
  }

  init(resource: String) {
    prefix = Key(resource: resource, group: ResourceInfo.admissionGroup, namespace: "", name: "")
  }

  /// Returns all webhooks, ordered by configuration name.
  func webhooks(in state: any KeyspaceReader) throws(APIStatus) -> [AdmissionWebhook] {
    var found: [AdmissionWebhook] = []
    for entry in state.entries(prefix: prefix) { found += try compiled.value(of: entry) }
    return found
  }
}

/// A call to an admission webhook that matches a request.
struct WebhookInvocation: Sendable {
  let webhook: AdmissionWebhook
  /// The version that the webhook's rules name.
  let version: ResourceInfo
  /// The request in that version.
  let attributes: AdmissionAttributes

  /// Returns the call, or `nil` if the webhook's rules or match conditions exclude the request.
  static func matching(
    _ webhook: AdmissionWebhook, _ attributes: AdmissionAttributes, _ request: AdmissionRequest
  ) async throws(APIStatus) -> WebhookInvocation? {
    let version = request.matchingVersion(attributes, isExact: webhook.isExact) {
      webhook.matches($0)
    }
    guard let version else { return nil }
    let converted = try await request.convert(attributes, to: version)
    switch webhook.decide(converted) {
    case .skip: return nil
    case .failed(let message):
      if webhook.ignoresFailures { return nil }
      throw request.forbidden(request.name, message)
    case .call: break
    }
    guard !request.isDryRun || webhook.allowsDryRun else {
      throw .badRequest(
        "admission webhook \(GoFormat.quoted(webhook.name)) does not support dry run")
    }
    return WebhookInvocation(webhook: webhook, version: version, attributes: converted)
  }

  /// Calls the webhook.
  ///
  /// - Parameter position: Identifies the call in audit annotations, as `round_0_index_1`.
  /// - Returns: the response, or `nil` if the call failed under `failurePolicy: Ignore`.
  /// - Throws: the webhook's denial, or 500 if the call failed.
  func call(
    isMutating: Bool, position: String, _ request: AdmissionRequest, _ state: any KeyspaceReader
  ) async throws(APIStatus) -> AdmissionReview.Response? {
    let response: AdmissionReview.Response
    do throws(WebhookError) {
      response = try await exchange(isMutating: isMutating, request.cluster, state)
    } catch {
      let message = "failed calling webhook \(GoFormat.quoted(webhook.name)): \(error.message)"
      guard webhook.ignoresFailures else { throw .internalError(message) }
      request.cluster.logger.warning(
        "\(message); allowing the write because failurePolicy is Ignore")
      let phase = isMutating ? "mutation" : "validating"
      request.annotate("failed-open.\(phase).webhook.admission.k8s.io/\(position)", webhook.name)
      return nil
    }
    for (key, value) in response.auditAnnotations {
      request.annotate("\(webhook.name)/\(key)", value)
    }
    for warning in response.warnings { request.warn(warning) }
    guard response.isAllowed else { throw denial(response.status) }
    return response
  }

  private func exchange(isMutating: Bool, _ cluster: AdmissionCluster, _ state: any KeyspaceReader)
    async throws(WebhookError) -> AdmissionReview.Response
  {
    let uid = Identifier.uuid()
    let review = AdmissionReview.request(attributes, uid: uid, version: webhook.reviewVersion)
    let body = try await cluster.call(webhook, review: review, state)
    do throws(AdmissionReview.Malformed) {
      return try AdmissionReview.response(
        body, uid: uid, version: webhook.reviewVersion, isMutating: isMutating)
    } catch {
      throw WebhookError(message: error.message)
    }
  }

  /// Converts the `status` of a denying response to the error that the client receives.
  private func denial(_ status: JSONValue?) -> APIStatus {
    let denied = "admission webhook \(GoFormat.quoted(webhook.name)) denied the request"
    let message = status?["message"]?.stringValue ?? ""
    let reason = status?["reason"]?.stringValue ?? ""
    var result = APIStatus(
      code: max(400, Int(status?["code"]?.intValue ?? 400)), reason: reason,
      message: !message.isEmpty
        ? "\(denied): \(message)"
        : !reason.isEmpty ? "\(denied): \(reason)" : "\(denied) without explanation")
    let details = status?["details"]
    result.retryAfterSeconds = Int(details?["retryAfterSeconds"]?.intValue ?? 0)
    result.name = details?["name"]?.stringValue ?? ""
    result.group = details?["group"]?.stringValue ?? ""
    result.kind = details?["kind"]?.stringValue ?? ""
    result.causes = (details?["causes"]?.arrayValue ?? []).map { cause in
      APIStatus.Cause(
        reason: cause["reason"]?.stringValue ?? "", message: cause["message"]?.stringValue ?? "",
        field: cause["field"]?.stringValue ?? "")
    }
    return result
  }
}
