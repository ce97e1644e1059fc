import ClusterConfiguration
import Foundation
import KubernetesClient
import KubernetesCore

extension CertificateSet.Expiry {
  /// The form used by `/taffrail/status` and `cluster status`.
  public var status: ServerStatus.Certificate {
    var status = ServerStatus.Certificate()
    status.name = name
    status.type = isAuthority ? "ca" : "leaf"
    status.notAfter = WallClock(seconds: Int64(notAfter.timeIntervalSince1970)).time
    return status
  }
}
