import Foundation

/// Whether this machine can hold containers to AppArmor profiles: containerd and the node's agent
/// must be of one mind about it.
public enum AppArmor {
  /// The kernel enforces profiles, and there is the program that loads them.
  public static let isEnabled: Bool = {
    let files = FileManager.default
    let setting = files.contents(atPath: "/sys/module/apparmor/parameters/enabled")
    return setting?.first == UInt8(ascii: "Y")
      && files.fileExists(atPath: "/sys/kernel/security/apparmor")
      && ["/sbin", "/usr/sbin", "/usr/local/sbin"].contains {
        files.isExecutableFile(atPath: "\($0)/apparmor_parser")
      }
  }()
}
