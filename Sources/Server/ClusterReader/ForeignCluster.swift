import KubernetesCore

/// The facts about a cluster that does not run Taffrail.
public struct ForeignCluster: Sendable {
  public var version: ServerVersion
  /// Every version of every built-in resource that it serves.
  public var served: Set<GroupVersionResource>

  /// Whether it can have fields and kinds that Taffrail lacks.
  public var isNewer: Bool { version.minor > ServerVersion.ownMinor }

  public init(version: ServerVersion, served: Set<GroupVersionResource>) {
    self.version = version
    self.served = served
  }
}
