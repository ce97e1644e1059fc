import Outbound

/// The policy and the destinations of the audit log. Paths are absolute.
public struct AuditConfiguration: Sendable {
  /// A rotated file with one event per line.
  public struct Log: Sendable {
    /// `-` is standard output.
    public var path: String
    public var maximumBytes: Int
    public var maximumBackups: Int
    /// 0 keeps rotated files of any age.
    public var maximumAgeSeconds: Int

    public init(path: String, maximumBytes: Int, maximumBackups: Int, maximumAgeSeconds: Int) {
      self.path = path
      self.maximumBytes = maximumBytes
      self.maximumBackups = maximumBackups
      self.maximumAgeSeconds = maximumAgeSeconds
    }
  }

  /// The URL and the credentials of a webhook. Certificates and keys are PEM; empty for none.
  public struct Endpoint: Sendable {
    public var url: String
    public var serverName: String?
    public var proxy: ProxyServer?
    public var certificateAuthority: [UInt8] = []
    public var skipsVerification: Bool = false
    public var clientCertificate: [UInt8] = []
    public var clientKey: [UInt8] = []
    /// The `Authorization` and impersonation headers.
    public var headers: [(name: String, value: String)] = []

    public init(url: String) { self.url = url }

    var peer: TLSContexts.Peer {
      TLSContexts.Peer(
        authorities: certificateAuthority, isVerified: !skipsVerification,
        certificate: clientCertificate, key: clientKey)
    }
  }

  public struct Webhook: Sendable {
    /// The file that `load` reads.
    public var path: String
    /// Called for every delivery, so that rotated credentials take effect.
    public var load: @Sendable () throws -> Endpoint

    public init(path: String, load: @escaping @Sendable () throws -> Endpoint) {
      self.path = path
      self.load = load
    }
  }

  /// An `audit.k8s.io/v1` Policy. If empty, every request is audited at the Metadata level.
  public var policyPath: String
  public var log: Log?
  public var webhook: Webhook?

  public init(policyPath: String = "", log: Log? = nil, webhook: Webhook? = nil) {
    self.policyPath = policyPath
    self.log = log
    self.webhook = webhook
  }
}
