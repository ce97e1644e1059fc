import ComponentHealth
import JSONDocument
import KubernetesCore
import Logging
import MetricFamilies
import Synchronization

/// Authenticates the tokens of the issuers in an AuthenticationConfiguration file, which it reloads.
final class JWTAuthentication: Sendable {
  private struct Issuers: Sendable {
    var byURL: [ExactString: (authenticator: JWTAuthenticator, keys: IssuerKeys)] = [:]
    var anonymous: AuthenticationConfiguration.Anonymous?
  }

  static let setting: String = "authenticationConfig"

  private let file: ConfigurationFile<Issuers>
  private let logger: Logger
  private let lastRejectionLog: Mutex<ContinuousClock.Instant?> = Mutex(nil)

  /// Reads the file, but contacts no issuer.
  init(
    path: String, isRequired: Bool, serviceAccountIssuers: [String], client: URLClient,
    logger: Logger
  ) throws(APIServerError) {
    let fallback = ConfigurationFile<Issuers>.Fallback(
      value: Issuers(anonymous: .init(isEnabled: false)),
      effect: "this server rejects OIDC tokens; other credentials work")
    file = try ConfigurationFile(
      setting: Self.setting, path: path, fallback: isRequired ? nil : fallback, logger: logger
    ) { text, previous, warn in
      let configuration = try AuthenticationConfiguration(
        parsing: text, serviceAccountIssuers: serviceAccountIssuers, warn: warn)
      var issuers = Issuers(anonymous: configuration.anonymous)
      for authenticator in configuration.authenticators {
        let issuer = authenticator.issuer
        let url = ExactString(issuer.url)
        // Cached keys survive a reload, so that an edit during an issuer's outage locks nobody out.
        let cached = (previous?.byURL[url]?.keys).flatMap { $0.issuer == issuer ? $0 : nil }
        issuers.byURL[url] = (
          authenticator, cached ?? IssuerKeys(issuer, client: client, logger: logger)
        )
      }
      return issuers
    }
    self.logger = logger
  }

  var anonymous: AuthenticationConfiguration.Anonymous? { file.current.anonymous }
  var isFileValid: Bool { file.isValid }

  /// Reloads the file and refreshes the keys until the task is cancelled.
  func run() async {
    while !Task.isCancelled {
      for issuer in file.current.byURL.values { issuer.keys.refreshIfDue() }
      await Tick.next(.seconds(1))
    }
    for issuer in file.current.byURL.values { await issuer.keys.stop() }
  }

  /// Authenticates with the cached keys.
  ///
  /// - Returns: Nil if the token is not a JWT of a configured issuer.
  func cachedResult(for text: String) -> Result<UserInfo, JWTError>? {
    guard let token = JSONWebToken(text), let issuer = file.current.byURL[ExactString(token.issuer)]
    else { return nil }
    return Self.result(for: token, issuer.authenticator, issuer.keys)
  }

  /// As `cachedResult`, but fetches the keys if none verifies the token, and logs a rejection.
  func result(for text: String) async -> Result<UserInfo, JWTError>? {
    guard let token = JSONWebToken(text), let issuer = file.current.byURL[ExactString(token.issuer)]
    else { return nil }
    var result = Self.result(for: token, issuer.authenticator, issuer.keys)
    if case .failure(let error) = result, error.needsKeys {
      await issuer.keys.refresh()
      result = Self.result(for: token, issuer.authenticator, issuer.keys)
    }
    if case .failure(let error) = result { log(error, issuer: token.issuer) }
    return result
  }

  private static func result(
    for token: JSONWebToken, _ authenticator: JWTAuthenticator, _ keys: IssuerKeys
  ) -> Result<UserInfo, JWTError> {
    let (cached, fetchError) = keys.current
    do throws(JWTError) {
      try token.verify(with: cached)
      return .success(
        try authenticator.user(
          claims: token.claims, nowSeconds: Double(WallClock.milliseconds()) / 1000))
    } catch {
      guard error.needsKeys, let fetchError else { return .failure(error) }
      return .failure(JWTError("cannot fetch the issuer's keys: \(fetchError)", needsKeys: true))
    }
  }

  /// Logs at most one rejection per second, because any client can cause one.
  private func log(_ error: JWTError, issuer: String) {
    let isDue = lastRejectionLog.withLock { last in
      if let last, .now - last < .seconds(1) { return false }
      last = .now
      return true
    }
    if isDue { logger.notice("rejected a token of the OIDC issuer \(issuer): \(error)") }
  }

  /// The issuers whose keys cannot be fetched, by URL.
  var failures: [String: ComponentFailure] {
    var failures: [String: ComponentFailure] = [:]
    for (url, issuer) in file.current.byURL {
      failures[url.string] = issuer.keys.current.error.map {
        ComponentFailure(
          cause: "cannot fetch the keys of the OIDC issuer \(url.string): \($0)",
          remedy: "check the issuer, and its URL and CA in \(Self.setting)")
      }
    }
    return failures
  }

  var metrics: [MetricFamily] {
    var family = MetricFamily(
      "taffrail_oidc_issuer_up", .gauge,
      "1 if the latest fetch from an issuer returned signing keys, otherwise 0.")
    for (url, issuer) in file.current.byURL.sorted(by: { $0.key.string < $1.key.string }) {
      let (keys, error) = issuer.keys.current
      family.add(error == nil && !keys.isEmpty ? 1 : 0, ["issuer": url.string])
    }
    return [family]
  }
}
