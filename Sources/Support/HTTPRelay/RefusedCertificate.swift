import NIOCore
import NIOSSL

/// The certificate that a backend showed was not good enough.
public struct RefusedCertificate: Error {
  /// The certificate, in DER.
  public let certificate: [UInt8]

  /// - Parameter pipeline: that of the connection on which `error` came, on its event loop.
  /// - Returns: nil where the error has another reason, or came before any certificate.
  init?(_ error: any Error, on pipeline: ChannelPipeline.SynchronousOperations) {
    switch error {
    case NIOSSLError.handshakeFailed where "\(error)".contains("CERTIFICATE_VERIFY_FAILED"): break
    case let error as NIOSSLExtraError where error == .failedToValidateHostname: break
    default: return nil
    }
    guard
      let certificate = try? pipeline.handler(type: NIOSSLClientHandler.self).peerCertificate,
      let bytes = try? certificate.toDERBytes()
    else { return nil }
    self.certificate = bytes
  }
}
