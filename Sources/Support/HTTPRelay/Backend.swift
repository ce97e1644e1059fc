import Outbound

/// The server that a request is passed on to.
public struct Backend: Sendable {
  /// A name or an address to connect to.
  public var host: String
  public var port: Int
  /// nil: what is said is not encrypted.
  public var tls: TLSClient?
  /// Nil to connect directly.
  public var tunnel: Tunnel?
  /// A forward proxy that connects to the backend. It has no effect together with `tunnel`.
  public var proxy: ProxyServer?

  public init(host: String, port: Int, tls: TLSClient? = nil) {
    self.host = host
    self.port = port
    self.tls = tls
  }

  /// As a Host header names it.
  public var authority: String { Connector.authority(host: host, port: port) }
}

/// Why a backend gave no answer, where the network has no error of its own for it.
public enum BackendError: Error, Sendable, Hashable, CustomStringConvertible {
  /// It took longer than was allowed.
  case timeout
  /// The answer is larger than was allowed.
  case tooLarge
  /// The connection ended within the answer.
  case broken

  public var description: String {
    switch self {
    case .timeout: "context deadline exceeded"
    case .tooLarge: "the response is too large"
    case .broken: "unexpected EOF"
    }
  }
}
