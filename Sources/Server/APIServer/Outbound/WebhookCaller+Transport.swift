import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

extension WebhookCaller: WebhookTransport {
  func post(
    _ review: JSONValue, to client: AdmissionWebhook.Client, trusting authorities: [UInt8],
    timeoutSeconds: Int, _ state: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8] {
    var address: WebhookAddress
    do throws(WebhookAddress.Problem) {
      address = try WebhookAddress(client, timeoutSeconds: timeoutSeconds) {
        Self.service($1, namespace: $0, state)
      }
    } catch {
      throw WebhookError(
        message: "failed to call webhook: Post \(GoFormat.quoted(error.url)): \(error.message)")
    }
    // A host without a node has no rules for cluster IPs.
    if tunnels != nil, case .service(_, let name, _, _) = client, IPAddress(address.host) != nil {
      guard let endpoint = Self.readyEndpoint(of: client, state) else {
        throw WebhookError(
          message: "failed to call webhook: no endpoints available for service "
            + GoFormat.quoted(name))
      }
      address.use(endpoint)
    }
    do throws(Failure) {
      return try await post(
        review.serialized(), to: address, trusting: authorities, timeoutSeconds: timeoutSeconds,
        otherwise: { Self.readyEndpoint(of: client, state) })
    } catch {
      throw WebhookError(message: "failed to call webhook: \(error.message)")
    }
  }

  private static func service(_ name: String, namespace: String, _ state: any KeyspaceReader)
    -> JSONValue?
  {
    let key = Key(resource: "services", group: "", namespace: namespace, name: name)
    return state.get(key).flatMap { try? ObjectCodec.parse($0.value, key: key) }
  }

  /// Returns a random ready endpoint of a webhook's Service.
  private static func readyEndpoint(of client: AdmissionWebhook.Client, _ state: any KeyspaceReader)
    -> ServiceEndpoints.Endpoint?
  {
    guard case .service(let namespace, let name, _, let port) = client,
      let service = service(name, namespace: namespace, state),
      let portName = ServiceEndpoints.portName(String(port), of: service)
    else { return nil }
    let prefix = Key(
      resource: "endpointslices", group: "discovery.k8s.io", namespace: namespace, name: "")
    let slices = state.entries(prefix: prefix)
      .compactMap { try? ObjectCodec.parse($0.value, key: $0.key) }
      .filter { $0.meta.labels["kubernetes.io/service-name"] == name }
    return ServiceEndpoints(slices: slices, port: portName, of: service).ready.randomElement()
  }
}
