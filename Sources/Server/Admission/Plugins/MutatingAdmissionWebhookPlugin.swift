import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// Calls mutating webhooks one after another, ordered by configuration name.
final class MutatingAdmissionWebhookPlugin: DynamicMutatingAdmission {
  let name: String = "MutatingAdmissionWebhook"

  private let configurations: WebhookConfigurations = WebhookConfigurations(
    resource: "mutatingwebhookconfigurations")

  func mutates(_ target: AdmissionTarget) -> Bool { !target.skipsWebhooks }

  func mutator(in cluster: AdmissionCluster) throws(APIStatus) -> (any DynamicMutator)? {
    let state = cluster.snapshot()
    let webhooks = try configurations.webhooks(in: state)
    return webhooks.isEmpty ? nil : WebhookMutator(webhooks: webhooks, state: state)
  }
}

private struct WebhookMutator: DynamicMutator {
  let webhooks: [AdmissionWebhook]
  let state: any KeyspaceReader
  var round: Reinvocation<Int> = Reinvocation()

  var hasChanged: Bool { round.hasChanged }

  mutating func mutate(
    _ object: inout JSONValue, _ request: AdmissionRequest, isReinvocation: Bool
  ) async throws(APIStatus) {
    round.begin(with: object, isSecond: isReinvocation)
    var attributes = try request.attributes(object, state)
    for (index, webhook) in webhooks.enumerated() where round.includes(index) {
      guard let invocation = try await WebhookInvocation.matching(webhook, attributes, request)
      else { continue }
      let position = "round_\(isReinvocation ? 1 : 0)_index_\(index)"
      var hasChanged = false
      defer { request.audit(callOf: webhook, at: position, hasMutated: hasChanged) }
      guard
        let response = try await invocation.call(
          isMutating: true, position: position, request, state)
      else { continue }
      if let patch = response.patch {
        let patched = try apply(patch, of: invocation)
        request.audit(patch: patch, of: webhook, at: position)
        hasChanged = patched != invocation.attributes.object
        if hasChanged {
          object = try await request.cluster.convert(
            patched, from: invocation.version, to: request.resource)
          attributes.object = object
        }
      }
      round.note(index, hasChanged: hasChanged, isReinvoked: webhook.isReinvoked)
    }
    round.end(with: object)
  }

  private func apply(_ patch: JSONValue, of invocation: WebhookInvocation) throws(APIStatus)
    -> JSONValue
  {
    let (webhook, attributes) = (invocation.webhook, invocation.attributes)
    guard let object = attributes.object else {
      throw .internalError(
        "admission webhook \(GoFormat.quoted(webhook.name)) attempted to modify the object, which is "
          + "not supported for this operation")
    }
    let changed: JSONValue
    do throws(PatchError) {
      changed = try JSONPatch.apply(patch, to: object)
    } catch {
      throw .internalError("\(error)")
    }
    // Connect options have no schema in the resource.
    if attributes.operation == .connect { return changed }
    let info = invocation.version.sent(to: attributes.subresource)
    if let mismatch = MutationResult.mismatch(of: changed, like: object, info) {
      throw .withoutReason(mismatch.reason)
    }
    switch MutationResult.completed(changed, like: object, info) {
    case .success(let object): return object
    case .failure(let error): throw .internalError(error.message)
    }
  }
}
