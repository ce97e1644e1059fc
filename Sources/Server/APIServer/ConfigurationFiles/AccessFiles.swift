import Logging
import MetricFamilies
import NIOCore

/// The files that configure OpenID Connect and the audit log. Paths are absolute.
public struct AccessFiles: Sendable {
  /// An AuthenticationConfiguration; empty for none.
  public var authenticationConfigPath: String = ""
  /// Nil disables auditing.
  public var audit: AuditConfiguration?
  /// Whether a missing or invalid file keeps the server from starting. Otherwise the server logs the
  /// error, rejects OIDC tokens and audits by the default policy until the file is valid.
  public var areRequired: Bool = true

  public init() {}

  /// Returns one message for each input file that is missing or invalid.
  public func errors(serviceAccountIssuers: [String] = []) -> [String] {
    var errors: [String] = []
    func check(_ setting: String, _ path: String, _ load: () throws -> Void) {
      guard !path.isEmpty else { return }
      do { try load() } catch { errors.append(Self.message(setting: setting, path: path, error)) }
    }
    check(JWTAuthentication.setting, authenticationConfigPath) {
      _ = try AuthenticationConfiguration(
        parsing: ConfigurationText.read(authenticationConfigPath),
        serviceAccountIssuers: serviceAccountIssuers)
    }
    guard let audit else { return errors }
    check(Auditor.policySetting, audit.policyPath) {
      _ = try AuditPolicy(parsing: ConfigurationText.read(audit.policyPath))
    }
    if let webhook = audit.webhook {
      check(AuditWebhookSink.setting, webhook.path) {
        _ = try TLSContexts().tls(for: webhook.load().peer)
      }
    }
    return errors
  }

  static func message(setting: String, path: String, _ error: any Error) -> String {
    "cannot use \(setting) \(path): \(error); provide a valid file at this path on every server"
  }
}

/// The authenticators and the auditor that `AccessFiles` configure.
struct AccessServices: Sendable {
  let jwt: JWTAuthentication?
  let auditor: Auditor?

  init(_ configuration: APIServerConfiguration, group: any EventLoopGroup, logger: Logger)
    throws(APIServerError)
  {
    let files = configuration.accessFiles
    let client = URLClient(group: group)
    jwt =
      files.authenticationConfigPath.isEmpty
      ? nil
      : try JWTAuthentication(
        path: files.authenticationConfigPath, isRequired: files.areRequired,
        serviceAccountIssuers: configuration.serviceAccountIssuers, client: client, logger: logger)
    if let audit = files.audit {
      auditor = try Auditor(audit, isRequired: files.areRequired, client: client, logger: logger)
    } else {
      auditor = nil
    }
  }

  var metrics: [MetricFamily] {
    var files = MetricFamily(
      "taffrail_configuration_file_valid", .gauge,
      "1 if the file that a setting names is valid and in effect, otherwise 0.")
    if let jwt { files.add(jwt.isFileValid ? 1 : 0, ["setting": JWTAuthentication.setting]) }
    if let isValid = auditor?.isPolicyFileValid {
      files.add(isValid ? 1 : 0, ["setting": Auditor.policySetting])
    }
    return (files.samples.isEmpty ? [] : [files]) + (jwt?.metrics ?? []) + (auditor?.metrics ?? [])
  }
}
