import ClusterConfiguration
import Foundation
import JSONDocument
import KubernetesClient

extension CertificateSet.Expiry {
  /// The form used by `/taffrail/status` and `cluster status`; `notAfter` is RFC 3339 in UTC.
  public var json: JSONValue {
    let time = WallClock(seconds: Int64(notAfter.timeIntervalSince1970)).time
    return ["name": .string(name), "type": isAuthority ? "ca" : "leaf", "notAfter": .string(time)]
  }
}
