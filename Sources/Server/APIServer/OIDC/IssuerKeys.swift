import Foundation
import JSONDocument
import KubernetesCore
import Logging
import NIOCore
import NIOHTTP1
import Synchronization

/// The cached signing keys of one issuer, fetched through OpenID Connect discovery.
///
/// At most one fetch is in flight, and fetches are `minimumInterval` apart, however many tokens ask
/// for one. A failed fetch keeps the cached keys.
final class IssuerKeys: Sendable {
  private struct State {
    var keys: [JSONWebKey] = []
    /// The error of the latest fetch.
    var error: String?
    var fetch: Task<Void, Never>?
    var lastFetch: ContinuousClock.Instant?
    var waiters: Int = 0
    var isStopped: Bool = false
  }

  private static let minimumInterval: Duration = .seconds(1)
  private static let retryInterval: Duration = .seconds(10)
  /// Bounds the time for which a key stays valid after the issuer has withdrawn it.
  private static let refreshInterval: Duration = .seconds(300)
  /// As upstream, like `maximumRedirects`.
  private static let requestTimeout: TimeAmount = .seconds(30)
  private static let maximumWaiters: Int = 64
  private static let maximumRedirects: Int = 9
  /// Room for about 2,000 keys with their certificates.
  private static let maximumDocumentBytes: Int = 4 << 20

  let issuer: JWTAuthenticator.Issuer
  private let client: URLClient
  private let logger: Logger
  private let state: Mutex<State> = Mutex(State())

  init(_ issuer: JWTAuthenticator.Issuer, client: URLClient, logger: Logger) {
    self.issuer = issuer
    self.client = client
    self.logger = logger
  }

  var current: (keys: [JSONWebKey], error: String?) { state.withLock { ($0.keys, $0.error) } }

  /// Starts a fetch if the keys are old or missing.
  func refreshIfDue() {
    state.withLock { state in
      let interval = state.error == nil ? Self.refreshInterval : Self.retryInterval
      if state.lastFetch.map({ .now - $0 >= interval }) ?? true { startFetch(&state) }
    }
  }

  /// Fetches the keys for a token that the cached ones do not verify. Does not wait if the latest
  /// fetch has failed, so that an unreachable issuer holds no requests.
  func refresh() async {
    let fetch: Task<Void, Never>? = state.withLock { state in
      startFetch(&state)
      guard state.error == nil, state.waiters < Self.maximumWaiters, let fetch = state.fetch else {
        return nil
      }
      state.waiters += 1
      return fetch
    }
    guard let fetch else { return }
    await fetch.value
    state.withLock { $0.waiters -= 1 }
  }

  /// Cancels the fetch in flight, and starts no other.
  func stop() async {
    let fetch = state.withLock { state in
      state.isStopped = true
      return state.fetch
    }
    fetch?.cancel()
    await fetch?.value
  }

  private func startFetch(_ state: inout State) {
    guard state.fetch == nil, !state.isStopped else { return }
    let start = state.lastFetch.map { $0 + Self.minimumInterval } ?? .now
    state.fetch = Task {
      try? await Task.sleep(until: start)
      do throws(URLClient.Failure) {
        finish(keys: try await fetchKeys(), error: nil)
      } catch {
        finish(keys: nil, error: error.description)
      }
    }
  }

  private func finish(keys: [JSONWebKey]?, error: String?) {
    let isNews = state.withLock { state in
      let isNews = !state.isStopped && (state.lastFetch == nil || state.error != error)
      state.keys = keys ?? state.keys
      (state.error, state.fetch, state.lastFetch) = (error, nil, .now)
      return isNews
    }
    guard isNews else { return }
    if let error {
      logger.warning("cannot fetch the keys of the OIDC issuer \(issuer.url), retrying: \(error)")
    } else {
      logger.notice("fetched the keys of the OIDC issuer \(issuer.url)")
    }
  }

  private func fetchKeys() async throws(URLClient.Failure) -> [JSONWebKey] {
    let discovery = try await document(at: issuer.discoveryURL)
    guard discovery["issuer"] == .string(issuer.url) else {
      throw .init(
        description: "the discovery document names the issuer "
          + "\(JWTError.shown(discovery["issuer"])); issuer.url must match it exactly")
    }
    let url = discovery["jwks_uri"]?.stringValue ?? ""
    guard let entries = try await document(at: url)["keys"]?.arrayValue else {
      throw .init(description: "\(GoFormat.quoted(url)) is not a JSON Web Key Set")
    }
    return entries.compactMap(JSONWebKey.init)
  }

  private func document(at url: String) async throws(URLClient.Failure) -> JSONValue {
    var url = url
    for _ in 0...Self.maximumRedirects {
      guard !Task.isCancelled else { throw .init(description: "the server is stopping") }
      let shown = GoFormat.quoted(url)
      guard WebAddress(parsing: url)?.scheme == "https" else {
        throw .init(description: "the issuer refers to \(shown), which is not an https URL")
      }
      let response = try await client.send(
        .GET, url, peer: TLSContexts.Peer(authorities: Array(issuer.certificateAuthority.utf8)),
        timeout: Self.requestTimeout, maximumResponseBytes: Self.maximumDocumentBytes)
      let code = response.head.status.code
      if [301, 302, 303, 307, 308].contains(code),
        let location = response.head.headers.first(name: "location")
      {
        url = URL(string: location, relativeTo: URL(string: url))?.absoluteString ?? location
        continue
      }
      guard code == 200 else { throw .init(description: "\(shown) returned status \(code)") }
      guard let value = try? JSONValue(parsing: response.body) else {
        throw .init(description: "\(shown) did not return JSON")
      }
      return value
    }
    throw .init(description: "too many redirects to \(GoFormat.quoted(url))")
  }
}
