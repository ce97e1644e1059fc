import Foundation
import HTTPRelay
import NIOCore
import NIOPosix
import NIOSSL

/// Errors of the network in the words of Go's, which clients and people know.
enum NetworkErrorText {
  static func describe(_ error: any Error, dialing backend: Backend) -> String {
    switch error {
    case let failure as NIOConnectionError:
      if let cause = failure.connectionErrors.first?.error {
        return describe(cause, dialing: backend)
      }
      return "dial tcp: lookup \(backend.host): no such host"
    case let failure as IOError:
      let reason = String(cString: strerror(failure.errnoCode)).lowercased()
      return "dial tcp \(backend.authority): connect: \(reason)"
    case ChannelError.connectTimeout, BackendError.timeout: return "context deadline exceeded"
    case ChannelError.eof, BackendError.broken: return "EOF"
    case BackendError.tooLarge: return "the response is too large"
    case let refused as RefusedCertificate:
      let problem = CertificateProblem.describe(
        refused.certificate, host: backend.tls.map { $0.serverName ?? backend.host },
        nowSeconds: WallClock.seconds())
      return "tls: failed to verify certificate: \(problem)"
    default:
      let text = "\(error)"
      if text.contains("CERTIFICATE_VERIFY_FAILED") {
        return "tls: failed to verify certificate: x509: certificate signed by unknown authority"
      }
      let isTLS = error is NIOSSLError || error is NIOSSLExtraError
      return isTLS ? "tls: failed to verify certificate: \(text)" : text
    }
  }

  /// Whether nothing listened at a backend, or no way led there.
  static func isRefusal(_ error: any Error) -> Bool {
    switch error {
    case let failure as NIOConnectionError:
      failure.connectionErrors.first.map { isRefusal($0.error) } ?? false
    case let failure as IOError:
      [ECONNREFUSED, EHOSTUNREACH, ENETUNREACH].contains(failure.errnoCode)
    default: false
    }
  }
}
