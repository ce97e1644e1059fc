/// The `audit` section of `ServerSettings`. Paths are relative to the data directory.
public struct AuditSettings: Sendable, Hashable {
  /// The log file if a policy is set without a destination.
  public static let defaultLogPath: String = "audit/audit.log"

  /// If empty, every request is audited at the Metadata level.
  public var policyFile: String = ""
  /// `-` is standard output.
  public var logPath: String = ""
  public var maximumBytes: Int = 100 << 20
  public var maximumBackups: Int = 10
  /// 0 keeps rotated files of any age.
  public var maximumAgeSeconds: Int = 0
  public var webhookConfigFile: String = ""

  public init() {}

  public var isEnabled: Bool {
    !(policyFile.isEmpty && logPath.isEmpty && webhookConfigFile.isEmpty)
  }
}
