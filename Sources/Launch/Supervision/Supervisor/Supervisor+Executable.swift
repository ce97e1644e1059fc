import Foundation

extension Supervisor {
  /// Returns this program's path. After an upgrade, it names the new executable.
  public static func ownExecutable() -> String {
    let link = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
    let suffix = " (deleted)"
    let path = link.hasSuffix(suffix) ? String(link.dropLast(suffix.count)) : link
    return path.isEmpty ? CommandLine.arguments[0] : path
  }
}
