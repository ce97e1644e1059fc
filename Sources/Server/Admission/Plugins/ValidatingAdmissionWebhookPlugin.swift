import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Calls validating webhooks in parallel. The first denial in configuration order decides the response.
final class ValidatingAdmissionWebhookPlugin: ValidatingAdmission {
  let name: String = "ValidatingAdmissionWebhook"

  private let configurations: WebhookConfigurations = WebhookConfigurations(
    resource: "validatingwebhookconfigurations")

  func validates(_ target: AdmissionTarget) -> Bool { !target.skipsWebhooks }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    let state = request.cluster.snapshot()
    let webhooks = try configurations.webhooks(in: state)
    guard !webhooks.isEmpty else { return }
    let attributes = try request.attributes(object, state)
    var invocations: [WebhookInvocation] = []
    for webhook in webhooks {
      if let invocation = try await WebhookInvocation.matching(webhook, attributes, request) {
        invocations.append(invocation)
      }
    }
    guard !invocations.isEmpty else { return }
    if let denial = await firstDenial(of: invocations, request, state) { throw denial }
  }

  private func firstDenial(
    of invocations: [WebhookInvocation], _ request: AdmissionRequest, _ state: any KeyspaceReader
  ) async -> APIStatus? {
    await withTaskGroup(of: (Int, APIStatus?).self) { group in
      for (index, invocation) in invocations.enumerated() {
        group.addTask {
          do throws(APIStatus) {
            _ = try await invocation.call(
              isMutating: false, position: "round_0_index_\(index)", request, state)
            return (index, nil)
          } catch {
            return (index, error)
          }
        }
      }
      var denials: [APIStatus?] = Array(repeating: nil, count: invocations.count)
      for await (index, denial) in group { denials[index] = denial }
      return denials.compactMap { $0 }.first
    }
  }
}
