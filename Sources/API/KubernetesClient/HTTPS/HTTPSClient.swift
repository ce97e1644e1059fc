import JSONDocument
import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
import NIOPosix

/// The API over TLS, with HTTP/2 where the server offers it and HTTP/1.1 otherwise.
///
/// With HTTP/2, requests, watches and streams share one connection. With HTTP/1.1, requests share
/// kept-alive connections, and each watch and stream has one of its own. Reads are
/// repeated after any loss of the connection, writes only when they provably were not sent, or
/// when the server said that it did not take them (429). So a server that dies costs a
/// reconnection; a write in flight at that moment throws with code 503, and its caller decides.
public final class HTTPSClient: Sendable {
  public struct Options: Sendable {
    public var userAgent: String
    /// Requests at once; more wait.
    public var maximumConnections: Int
    public var requestTimeoutSeconds: Int64
    /// How long a request is tried again before its failure is thrown.
    public var retryBudgetMilliseconds: Int64
    /// The server ends a watch after this; the informer resumes.
    public var watchTimeoutSeconds: Int64
    /// A request or watch that receives no byte for this long gives up its connection. It does not
    /// apply to requests if `requestTimeoutSeconds` is raised above 30 to allow slow responses.
    /// With HTTP/2, the acknowledgement of a PING counts for a watch. For requests it rises with
    /// the server's response times.
    public var silenceTimeoutSeconds: Int64 = 12
    /// For the TLS handshake; at least 10 through a proxy. It rises while connecting is slow.
    public var handshakeTimeoutSeconds: Int64 = 3
    /// The HTTP/2 flow control window, at least 65,536; nil leaves flow control to TCP.
    public var receiveWindowBytes: Int?
    /// Restarts `requestTimeoutSeconds` with each chunk of a response, for lists on slow links.
    public var extendsTimeoutOnProgress: Bool = false
    /// The number of objects that a list requests at a time.
    public var pageSize: Int = 500

    public init(
      userAgent: String = "taffrail", maximumConnections: Int = 32,
      requestTimeoutSeconds: Int64 = 30, retryBudgetMilliseconds: Int64 = 5_000,
      watchTimeoutSeconds: Int64 = 420
    ) {
      self.userAgent = userAgent
      self.maximumConnections = maximumConnections
      self.requestTimeoutSeconds = requestTimeoutSeconds
      self.retryBudgetMilliseconds = retryBudgetMilliseconds
      self.watchTimeoutSeconds = watchTimeoutSeconds
    }
  }

  public let configuration: KubeConfiguration
  public let options: Options
  let pool: HTTPConnectionPool
  let connector: HTTPConnector

  var rules: TransportRules { connector.rules }

  /// Throws `KubeConfigurationError` for certificates that cannot be used. Does not connect yet.
  public convenience init(
    configuration: KubeConfiguration, options: Options = Options(),
    group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
  ) throws {
    self.init(
      configuration: configuration, options: options,
      connector: try HTTPConnector(configuration: configuration, group: group))
  }

  /// Creates a client with other rules than `failover`. Those of client-go replace
  /// `watchTimeoutSeconds`, and apply `silenceTimeoutSeconds` only to PINGs.
  public convenience init(configuration: KubeConfiguration, options: Options, rules: TransportRules)
    throws
  {
    var connector = try HTTPConnector(
      configuration: configuration, group: MultiThreadedEventLoopGroup.singleton)
    connector.rules = rules
    self.init(configuration: configuration, options: options, connector: connector)
  }

  init(configuration: KubeConfiguration, options: Options, connector: HTTPConnector) {
    self.configuration = configuration
    self.options = options
    var connector = connector
    connector.timeouts = NIOLockedValueBox(
      ClientTimeouts(
        connectSeconds: connector.rules.connectSeconds,
        handshakeSeconds: max(
          options.handshakeTimeoutSeconds, connector.rules.minimumHandshakeSeconds),
        silenceSeconds: options.silenceTimeoutSeconds))
    if let bytes = options.receiveWindowBytes { connector.windowBytes = max(bytes, 1 << 16) }
    self.connector = connector
    pool = HTTPConnectionPool(
      connector: connector, maximumConnections: max(1, options.maximumConnections))
  }

  /// Returns a client that shares this one's TLS context, but not its connections.
  public func withSeparateConnection(options: Options) -> HTTPSClient {
    HTTPSClient(configuration: configuration, options: options, connector: connector)
  }

  /// Closes idle connections and refuses further requests; running ones end by themselves.
  public func shutDown() { pool.shutDown() }

  func head(
    _ method: HTTPMethod, _ path: String, contentType: String?, bodyBytes: Int?,
    credential: IssuedCredential?
  ) -> HTTPRequestHead {
    var headers = HTTPHeaders()
    headers.add(name: "Host", value: configuration.authority)
    headers.add(name: "User-Agent", value: options.userAgent)
    headers.add(name: "Accept", value: "application/json")
    headers.add(contentsOf: configuration.identityHeaders.map { ($0.name, $0.value) })
    if let token = credential?.token {
      headers.add(name: "Authorization", value: "Bearer \(token)")
    }
    let cause = WriteContext.cause
    if cause != 0 { headers.add(name: "Taffrail-Cause", value: String(cause)) }
    let reason = WriteContext.reason
    if !reason.isEmpty {
      // The server stores at most 256 bytes; a longer text must not exceed its header limit.
      let text = String(reason.unicodeScalars.prefix(256))
      headers.add(name: "Taffrail-Reason", value: ResourcePath.encoded(text))
    }
    if let contentType { headers.add(name: "Content-Type", value: contentType) }
    if let bodyBytes { headers.add(name: "Content-Length", value: String(bodyBytes)) }
    return HTTPRequestHead(
      version: .http1_1, method: method, uri: configuration.pathPrefix + path, headers: headers)
  }
}
