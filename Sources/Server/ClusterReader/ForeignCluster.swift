import KubernetesCore

/// The facts about a cluster that does not run Taffrail.
public struct ForeignCluster: Sendable {
  public var version: ServerVersion
  /// Every version of every built-in resource that it serves.
  public var served: Set<GroupVersionResource>
  /// The withheld resources that no permission would make readable.
  public var unavailable: Set<String>

  /// Whether it can have fields and kinds that Taffrail lacks.
  public var isNewer: Bool { version.minor > ServerVersion.ownMinor }

  public init(
    version: ServerVersion, served: Set<GroupVersionResource>, unavailable: Set<String> = []
  ) {
    self.version = version
    self.served = served
    self.unavailable = unavailable
  }
}
