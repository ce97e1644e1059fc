import Glibc

/// The CNI plugins that nodes need, and where distributions install them.
public enum CNIPlugins {
  public static let names: [String] = ["ptp", "host-local", "loopback"]
  /// Debian's, the upstream release's, and Fedora's directory.
  public static let directories: [String] = ["/usr/lib/cni", "/opt/cni/bin", "/usr/libexec/cni"]

  /// The first directory that holds all plugins, or Debian's if none does.
  public static func directory(isExecutable: (String) -> Bool = { access($0, X_OK) == 0 }) -> String
  {
    directories.first { directory in names.allSatisfy { isExecutable("\(directory)/\($0)") } }
      ?? directories[0]
  }
}
