import KubernetesCore
import NIOCore
import NIOHTTP1

/// Posts batches as an `audit.k8s.io/v1` EventList, with exponential backoff.
struct AuditWebhookSink: AuditSink {
  static let setting: String = "audit.webhookConfigFile"

  private static let maximumAttempts: Int = 8
  private static let timeout: TimeAmount = .seconds(30)
  private static let listPrefix: String =
    #"{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":["#

  let name: String = "webhook"
  let batchDelay: Duration = .milliseconds(500)
  let webhook: AuditConfiguration.Webhook
  let client: URLClient

  func check() throws(AuditSinkError) {
    do { _ = try client.contexts.tls(for: webhook.load().peer) } catch { throw unusable(error) }
  }

  func write(_ events: [[UInt8]]) async throws(AuditSinkError) {
    var body = Array(Self.listPrefix.utf8)
    body += events.joined(separator: [UInt8(ascii: ",")])
    body += "]}".utf8
    var backoff = Backoff(initialMilliseconds: 250, maximumMilliseconds: 16_000)
    for attempt in 1... {
      guard let failure = await post(body) else { return }
      guard failure.isTransient, attempt < Self.maximumAttempts else { throw failure.error }
      do { try await backoff.wait(isJittered: false) } catch { throw failure.error }
    }
  }

  /// - Returns: Nil on success.
  private func post(_ body: [UInt8]) async -> (error: AuditSinkError, isTransient: Bool)? {
    let endpoint: AuditConfiguration.Endpoint
    do { endpoint = try webhook.load() } catch { return (unusable(error), true) }
    var headers: HTTPHeaders = ["Content-Type": "application/json"]
    for (name, value) in endpoint.headers { headers.add(name: name, value: value) }
    do throws(URLClient.Failure) {
      let code = try await client.send(
        .POST, endpoint.url, headers: headers, body: body, peer: endpoint.peer,
        serverName: endpoint.serverName, proxy: endpoint.proxy, timeout: Self.timeout
      ).head.status.code
      if (200..<300).contains(code) { return nil }
      return (
        AuditSinkError(message: "the webhook in \(webhook.path) returned status \(code)"),
        code >= 500 || code == 429
      )
    } catch {
      return (AuditSinkError(message: error.description), true)
    }
  }

  private func unusable(_ error: any Error) -> AuditSinkError {
    AuditSinkError(message: AccessFiles.message(setting: Self.setting, path: webhook.path, error))
  }
}
