import Foundation

/// How the kernel follows the connections of this network namespace. Services need it to do so for as
/// long as their clients speak: what it has forgotten, or takes for damaged, is not translated, and ends
/// the connection.
enum ConnectionSettings {
  private static let folder = "/proc/sys/net/netfilter"
  private static let wanted = [
    // Upstream's figures, in seconds. One end may have said all and still listen for an hour.
    ("nf_conntrack_tcp_timeout_close_wait", 3_600),
    ("nf_conntrack_tcp_timeout_established", 86_400),
    // Segments out of the window, as after losses, are nothing bad.
    ("nf_conntrack_tcp_be_liberal", 1),
  ]

  /// The files are there once there are rules that translate.
  ///
  /// - Returns: the settings that could not be made.
  static func apply() -> [String] {
    wanted.compactMap { name, value in
      let file = URL(fileURLWithPath: "\(folder)/\(name)")
      do {
        try Data("\(value)\n".utf8).write(to: file)
        return nil
      } catch {
        return "\(name) = \(value)"
      }
    }
  }
}
