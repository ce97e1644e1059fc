/// The cluster-wide settings of the nodes' network. A kubelet reads them at startup.
public struct NetworkSettings: Sendable, Hashable {
  /// The built-in parts that an add-on replaces.
  public var disabled: Set<NodeServiceName> = []
  /// Whether a cloud controller manager initializes nodes and provides load balancers.
  public var externalCloudProvider: Bool = false
  public var encryption: NetworkEncryption = .none
  public var dns: DNSSettings = DNSSettings()

  public init() {}
}

/// The protection of pod and Service traffic between hosts.
public enum NetworkEncryption: String, Sendable, CaseIterable {
  case none
  case wireguard
}
