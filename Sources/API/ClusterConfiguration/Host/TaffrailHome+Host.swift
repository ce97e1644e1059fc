import Foundation

extension TaffrailHome {
  public static let defaultHostPath: String = "/var/lib/taffrail"
  static let hostFileName: String = "host.json"
  public static let staleMarkerName: String = "stale"

  /// Returns the data directory of a host: `TAFFRAIL_HOME`, or `/var/lib/taffrail`.
  public static func host(
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) -> TaffrailHome {
    TaffrailHome(
      path: environment["TAFFRAIL_HOME"].flatMap { $0.isEmpty ? nil : $0 } ?? defaultHostPath)
  }

  /// The `HostConfiguration`. It is written last, so it exists only on a fully configured host.
  public var hostFile: String { "\(path)/\(Self.hostFileName)" }
  /// The cached `ClusterView`.
  public var clusterViewFile: String { "\(path)/cluster.json" }
  /// The secret with which the host proves that it owns its name.
  public var hostSecretFile: String { "\(pkiFolder)/host-secret" }
  /// The lasting failures of `taffrail run`, for the kubelet and the server to report.
  public var hostHealthFile: String { "\(runFolder)/health.json" }
  /// Exists once the host's server has learned of a newer history of its cluster.
  public var staleMarkerFile: String { "\(path)/\(Self.staleMarkerName)" }
  /// The directories of the node's local-path volumes.
  public var volumesFolder: String { "\(path)/node/kubelet/volumes" }
  /// The certificate of the API's CA.
  public var authorityFile: String { "\(pkiFolder)/ca.crt" }
}
