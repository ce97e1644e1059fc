/// The release of Kubernetes that Taffrail implements.
public enum KubernetesRelease {
  public static let minor: Int = 36
  private static let patch: Int = 2

  /// Such as `1.36`.
  public static let short: String = "1.\(minor)"
  /// Upstream's tag, such as `v1.36.2`.
  public static let tag: String = "v\(short).\(patch)"
  /// The version that servers and nodes report.
  public static let reported: String = tag + "+taffrail"
}
