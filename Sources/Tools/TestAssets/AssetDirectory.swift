import ChildProcesses
import Foundation
import UserText

/// The directory for `KUBEBUILDER_ASSETS`: scripts that run Taffrail under upstream's names.
public enum AssetDirectory {
  private static let header: String = "#!/bin/sh\n# Written by `taffrail test-assets`.\n"

  /// Writes the scripts, and replaces only those of an earlier call.
  ///
  /// - Parameter executable: The absolute path of `taffrail`.
  public static func write(to directory: String, executable: String) throws {
    var scripts = [("etcd", EtcdAsset.help), ("kube-apiserver", APIServerAsset.help)].map {
      name, help in
      // envtest asks both programs for their help before each start, which a shell answers faster.
      let command = """
        case "$1" in -h | --help) printf '%s\\n' \(quoted(help)); exit ;; esac
        exec \(quoted(executable)) test-assets-run \(name) -- "$@"
        """
      return (name: name, command: command)
    }
    for (name, _) in scripts where access("\(directory)/\(name)", F_OK) == 0 {
      let start = try? FileHandle(forReadingAtPath: "\(directory)/\(name)")?
        .read(upToCount: header.utf8.count)
      guard start == Data(header.utf8) else {
        throw TestAssetError(
          "\(directory)/\(name) exists and is not Taffrail's; choose another directory")
      }
    }
    // `User.Kubectl()` runs this one. A script that searched PATH could find itself.
    if access("\(directory)/kubectl", F_OK) != 0, let kubectl = program(named: "kubectl") {
      scripts.append(("kubectl", "exec \(quoted(kubectl)) \"$@\""))
    }
    do {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    } catch {
      throw TestAssetError("cannot create \(directory): \(error.localizedDescription)")
    }
    for (name, command) in scripts {
      try AtomicFile.write(header + command + "\n", to: "\(directory)/\(name)", mode: 0o755)
    }
  }

  private static func program(named name: String) -> String? {
    (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
      .map { URL(fileURLWithPath: "\($0)/\(name)").path }
      .first(where: FileManager.default.isExecutableFile(atPath:))
  }

  private static func quoted(_ word: String) -> String {
    "'" + Escaping.shellQuote.apply(to: word) + "'"
  }
}
