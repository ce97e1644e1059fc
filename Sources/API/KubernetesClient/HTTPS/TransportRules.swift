import Foundation

/// A client's reactions to a slow, busy or relocated server. Pure.
public enum TransportRules: Sendable, Equatable {
  /// For the parts of a Taffrail cluster, which leave a failing server within seconds.
  case failover
  /// For any cluster, at any distance and behind any proxy: the defaults of client-go.
  ///
  /// `retries` bounds the repetitions of a request after Retry-After or a lost connection.
  case clientGo(retries: Int = 10)

  static let maximumRedirects: Int = 10
  private static let longestRetrySeconds: Int = 60
  /// Each 5xx may follow a timeout, as on a server without a quorum.
  private static let serverErrorTime: Duration = .seconds(10)

  /// For name resolution and the TCP connection.
  var connectSeconds: Int64 { self == .failover ? 3 : 30 }
  var minimumHandshakeSeconds: Int64 { self == .failover ? 0 : 10 }
  /// The time after which the kernel gives up an unreachable peer.
  var unreachableMilliseconds: Int { self == .failover ? 13_000 : 30_000 }
  /// The repetitions, without a pause, of an exchange that HTTP/2 reports as unprocessed. With
  /// `--goaway-chance`, each connection takes only some dozens of the watches that start together.
  var immediateRetries: Int { self == .failover ? 2 : 20 }

  /// Returns the seconds after which to repeat a rejected request; nil to return the response.
  func retryDelay(
    after response: HTTPAnswer, retries done: Int, elapsed: Duration, budget: Duration
  ) -> Int? {
    guard response.status == 429 || response.status >= 500 else { return nil }
    let seconds = response.retryAfterSeconds ?? (response.status == 429 ? 1 : nil)
    guard let seconds else { return nil }
    switch self {
    case .failover: return response.status == 429 && elapsed < budget ? min(seconds, 5) : nil
    case .clientGo(let retries):
      guard response.status == 429 || elapsed < Self.serverErrorTime else { return nil }
      return done < retries ? min(seconds, Self.longestRetrySeconds) : nil
    }
  }

  /// Whether a lost read is repeated whatever the time budget. One repetition is always allowed,
  /// because a proxy may close an idle connection as the request leaves.
  func repeatsLostRead(retries done: Int) -> Bool {
    if case .clientGo(let retries) = self { done < max(retries, 1) } else { false }
  }

  /// Returns the request target to which a response redirects; nil if that is on another server,
  /// which must not get the credentials, or if it would turn a write into a read.
  func redirect(of response: HTTPAnswer, from target: String, at server: String, isRead: Bool)
    -> String?
  {
    func origin(_ url: URLComponents) -> [String?] {
      [url.scheme, url.host?.lowercased(), String(url.port ?? (url.scheme == "https" ? 443 : 80))]
    }
    guard self != .failover,
      (307...308).contains(response.status) || isRead && (301...303).contains(response.status),
      let location = response.header("Location"), let base = URLComponents(string: server),
      let url = URL(
        string: location, relativeTo: URL(string: target, relativeTo: base.url)?.absoluteURL),
      let next = URLComponents(url: url, resolvingAgainstBaseURL: true),
      origin(next) == origin(base)
    else { return nil }
    return (next.path.isEmpty ? "/" : next.percentEncodedPath)
      + (next.percentEncodedQuery.map { "?" + $0 } ?? "")
  }
}

extension HTTPAnswer {
  /// As in client-go, a date counts as no header.
  public var retryAfterSeconds: Int? {
    header("Retry-After").flatMap { Int($0) }.map { max($0, 0) }
  }
}
