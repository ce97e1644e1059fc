import ChildProcesses
import Foundation

/// The configuration that `taffrail up` uses when there is no cluster.conf.
public enum BuiltInConfiguration {
  private static let directoryName: String = ".taffrail"

  /// The configuration as a cluster.conf whose data directory is `dataDirectory`.
  public static func text(dataDirectory: String? = nil) -> String {
    """
    # Configuration of the cluster that `taffrail up` starts on this machine (YAML).
    # To apply a change, run `taffrail down`, then `taffrail up`.
    name: taffrail

    # Data directory, relative to this file. The environment variable TAFFRAIL_HOME overrides it.
    dataFolder: \(dataDirectory ?? directoryName)

    # Each server is a store replica and an API server. Three tolerate one failure.
    servers:
      - id: 1
        peerAddress: 127.0.0.1:7101
        apiAddress: 127.0.0.1:7443
      - id: 2
        peerAddress: 127.0.0.1:7102
        apiAddress: 127.0.0.1:7444
      - id: 3
        peerAddress: 127.0.0.1:7103
        apiAddress: 127.0.0.1:7445

    # Load balancer in front of the healthy API servers; the kubeconfig points here.
    endpointAddress: 127.0.0.1:6443

    # CIDRs of IPv4, IPv6 or both. They must not overlap each other or any network of this machine.
    podRange: 10.244.0.0/16
    serviceRange: 10.96.0.0/16
    nodeNetwork: 172.29.66.0/24

    # The oldest history is compacted when either limit is exceeded.
    logRetention:
      time: 7d
      bytes: 4GiB

    # Each node is a network namespace with its own kubelet and containerd.
    nodes:
      - name: worker-1
        labels:
          topology.kubernetes.io/zone: a
      - name: worker-2
        labels:
          topology.kubernetes.io/zone: b

    # Number of further nodes that simulate pod phases without running containers.
    hollowNodes: 0

    """
  }

  /// The data directory: `TAFFRAIL_HOME`, or `.taffrail` in the working directory.
  public static func home(
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) -> TaffrailHome {
    TaffrailHome(
      path: environment["TAFFRAIL_HOME"].flatMap { $0.isEmpty ? nil : $0 } ?? directoryName)
  }

  /// The path of the saved copy, which the cluster's processes and later commands read.
  public static func path(in home: TaffrailHome) -> String { "\(home.path)/cluster.conf" }

  /// Creates `home` with a copy of the configuration. An existing copy is kept.
  ///
  /// - Throws: `HomeError` if `home` holds a cluster that was configured another way.
  public static func save(in home: TaffrailHome) throws {
    guard try AtomicFile.read(path(in: home)) == nil else { return }
    let keys = (try? FileManager.default.contentsOfDirectory(atPath: home.pkiFolder)) ?? []
    guard keys.isEmpty else {
      throw HomeError(
        path: home.path,
        message: "holds a cluster that does not use the built-in configuration; pass its file "
          + "with --config, or set TAFFRAIL_HOME to a new directory")
    }
    try home.prepare()
    try AtomicFile.write(text(dataDirectory: "."), to: path(in: home), mode: 0o644)
  }
}
