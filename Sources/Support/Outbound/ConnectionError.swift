import Foundation
import NIOCore
import NIOPosix
import NIOSSL

/// The failure of an outbound connection. The text has the words of Go's, which users search for.
public struct ConnectionError: Error, Sendable, Hashable, CustomStringConvertible {
  public enum Cause: Sendable, Hashable {
    /// The host name does not resolve.
    case lookup(String)
    /// The TCP connection to an address failed with an `errno` value, which may be `ETIMEDOUT`.
    case dial(address: String, code: Int32)
    case handshakeTimeout
    /// The server's certificate was rejected.
    case certificate(String)
    /// The server speaks another protocol than TLS.
    case notTLS
    case closed
    /// An established connection failed with an `errno` value.
    case socket(Int32)
    /// Any other error of TLS or the proxy.
    case other(String)
  }

  public let cause: Cause
  /// The address of the proxy that the connection was to go through.
  public var proxy: String?

  public init(_ cause: Cause) { self.cause = cause }

  /// Classifies an error of NIO or BoringSSL.
  ///
  /// - Parameter peer: The host and port of a TCP connection that is not established yet.
  init(_ error: any Error, dialing peer: (host: String, port: Int)? = nil) {
    let address = peer.map { Connector.authority(host: $0.host, port: $0.port) }
    switch (error, address) {
    case (let error as ConnectionError, _): self = error
    case (let error as NIOConnectionError, _):
      self =
        error.connectionErrors.first.map { ConnectionError($0.error, dialing: peer) }
        ?? ConnectionError(.lookup(String(escaping: error.host.utf8)))
    case (let error as IOError, let address?):
      self.init(.dial(address: address, code: error.errnoCode))
    case (let error as IOError, nil): self.init(.socket(error.errnoCode))
    case (ChannelError.connectTimeout, let address?):
      self.init(.dial(address: address, code: ETIMEDOUT))
    case (is ChannelError, _), (NIOSSLError.uncleanShutdown, _): self.init(.closed)
    case (is NIOSSLError, _), (is BoringSSLError, _): self.init(Self.cause(ofTLS: "\(error)"))
    default: self.init(.other("\(error)"))
    }
  }

  /// The cause, without the proxy.
  public var reason: String {
    switch cause {
    case .lookup(let host): "dial tcp: lookup \(host): no such host"
    case .dial(let address, ETIMEDOUT): "dial tcp \(address): i/o timeout"
    case .dial(let address, let code): "dial tcp \(address): connect: \(Self.text(code))"
    case .handshakeTimeout: "handshake timeout"
    case .notTLS: "tls: first record does not look like a TLS handshake; check the URL's scheme"
    case .closed: "EOF"
    case .socket(let code): Self.text(code)
    case .certificate(let text), .other(let text): text
    }
  }

  public var description: String { (proxy.map { "through the proxy \($0): " } ?? "") + reason }

  /// Whether nothing listened or no route led there, so that the server has seen nothing.
  public var isUnreachable: Bool {
    guard case .dial(_, let code) = cause else { return false }
    return [ECONNREFUSED, EHOSTUNREACH, ENETUNREACH].contains(code)
  }

  /// Whether the server's certificate was rejected, which a retry does not change.
  public var isCertificateError: Bool {
    if case .certificate = cause { true } else { false }
  }

  private static func text(_ code: Int32) -> String { String(cString: strerror(code)).lowercased() }

  /// Extracts the reason from BoringSSL's text, such as
  /// `error:1000042e:SSL routines:OPENSSL_internal:TLSV1_ALERT_PROTOCOL_VERSION at FILE:LINE`.
  static func cause(ofTLS text: String) -> Cause {
    guard let marker = text.range(of: "OPENSSL_internal:") else {
      return text.contains("EOF") ? .closed : .other("tls: the connection failed")
    }
    let code = text[marker.upperBound...].prefix { $0.isUppercase || $0.isNumber || $0 == "_" }
    let words = code.lowercased().split(separator: "_")
    if code == "WRONG_VERSION_NUMBER" { return .notTLS }
    guard code.hasPrefix("TLSV1_") || code.hasPrefix("SSLV3_") else {
      return .other("tls: " + words.joined(separator: " "))
    }
    let alert = words.dropFirst().filter { $0 != "alert" }.joined(separator: " ")
    return .other("remote error: tls: \(alert)")
  }
}
