import APIServer
import JSONDocument
import KubernetesCore
import LogTools

/// The receiver of the alerts.
public struct AlertWebhook: Sendable {
  /// The limit of Teams.
  static let bodyLimit: Int = 28_000

  private let url: String
  /// The part of the URL that is no secret.
  private let host: String

  public init(url: String) throws {
    guard let address = WebAddress(parsing: url), ["https", "http"].contains(address.scheme),
      !address.hostname.isEmpty, address.user == nil,
      address.port.isEmpty || UInt16(address.port) != nil,
      url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
    else {
      throw LogToolError("--webhook needs an https:// or http:// URL without a user name or spaces")
    }
    (self.url, host) = (url, address.host)
  }

  func body(of alert: Alert) -> String {
    let path = url.prefix { $0 != "?" }
    if path.contains(/\/api(\/v\d+)?\/webhooks\/\d+\/[^\/]+\/?$/) {
      let text = alert.disclosed.chatText(escapesMarkup: false)
      let discord: JSONValue = ["content": .string(text), "allowed_mentions": ["parse": []]]
      return discord.text
    }
    var json = alert.json
    // Google Chat rejects unknown members.
    guard host != "chat.googleapis.com" else {
      return (["text": json["text"] ?? ""] as JSONValue).text
    }
    for members in [
      ["incidents"], ["undo", "revert", "undoNotes"], ["change", "owner"], ["finding"],
    ]
    where json.serialized().count > Self.bodyLimit {
      for name in members { json[name] = nil }
      json["truncated"] = true
    }
    return json.text
  }

  /// Retries until the message is accepted, or rejected for good.
  ///
  /// - Parameter note: Receives each failure.
  /// - Returns: Whether it was accepted.
  func deliver(_ body: String, note: (String) -> Void) async throws -> Bool {
    var backoff = Backoff(initialMilliseconds: 1_000, maximumMilliseconds: 60_000)
    while true {
      var delay = Duration.milliseconds(backoff.next())
      do {
        let (status, retryAfter) = try await URLClient.post(json: Array(body.utf8), to: url)
        if (200..<300).contains(status) { return true }
        // The message waits for a restart with the right URL. A 403 may be about its content.
        let isWrongURL = status < 400 || [401, 404, 405, 410].contains(status)
        guard isWrongURL || status >= 500 || status == 408 || status == 429 else {
          note("The webhook at \(host) rejected a message with \(status); check --webhook.")
          return false
        }
        delay = max(delay, .seconds(min(retryAfter ?? 0, 600)))
        note(
          "The webhook at \(host) responded with \(status); retrying."
            + (isWrongURL ? " Check --webhook." : ""))
      } catch {
        try Task.checkCancellation()
        note("Cannot reach the webhook at \(host): \(error); retrying.")
      }
      try await Task.sleep(for: delay)
    }
  }
}
