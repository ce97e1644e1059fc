import ClusterConfiguration
import Crypto

/// Signs the marks that hosts carry between servers, so that a worker cannot stop a server.
public struct HistoryKey: Sendable {
  private let secret: [UInt8]

  /// - Parameter authorityKey: The CA's private key in PEM, which only servers have.
  public init(authorityKey: String) { secret = authorityKey.utf8.filter { $0 > 0x20 } }

  public func signing(_ mark: HistoryMark) -> HistoryMark {
    let text = (["taffrail history", mark.cluster] + mark.voters.map { String($0) })
      .joined(separator: " ")
    var signed = mark
    signed.signature = Secrets.hexadecimal(
      HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: secret)))
    return signed
  }

  /// Returns whether a host's mark proves that the cluster has gone on without the history `own`.
  ///
  /// - Precondition: `own` follows a linearizable read, so mere lag proves nothing.
  public func provesStale(_ own: HistoryMark, by mark: HistoryMark) -> Bool {
    // Comparing hashes keeps the time independent of the signature's correct prefix.
    mark.position(of: own) == .behind
      && Secrets.hash(signing(mark).signature.utf8) == Secrets.hash(mark.signature.utf8)
  }
}
