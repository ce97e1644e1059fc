import ChildProcesses
import ClusterConfiguration
import Foundation
import PodNetwork

/// The images that every node has without a registry.
///
/// `taffrail/pause:1` holds a pod's namespaces; its program is part of this executable.
/// `taffrail/busybox:1` and `:2` serve the examples and are made from the host's busybox.
public enum BuiltInImages {
  /// The names of the archives in the order of their import. No pod starts without the first.
  static let archiveNames: [String] = ["pause.tar", "busybox.tar"]

  /// Writes `pause.tar` and `busybox.tar` to `directory`, unless they exist. Replaces the
  /// built-in images of another architecture, which a moved data directory has, and archives
  /// that `docker load` rejects.
  ///
  /// - Returns: A warning if the busybox image cannot be made; pods do not depend on it.
  @discardableResult
  public static func write(to directory: String) async throws -> [String] {
    try AtomicFile.createFolder(directory)
    try await write("\(directory)/pause.tar") { try pause() }
    do {
      try await write("\(directory)/busybox.tar") { try await busybox() }
      return []
    } catch {
      return ["The example image taffrail/busybox is not available: \(error)"]
    }
  }

  private static func write(_ path: String, _ image: () async throws -> OCIImage) async throws {
    let files = FileManager.default
    guard
      !files.fileExists(atPath: path)
        || files.contents(atPath: path).map(OCIImage.isOutdated) == true
    else { return }
    try AtomicFile.write(bytes: try await image().archive(), to: path, mode: 0o644)
  }

  private static func pause() throws -> OCIImage {
    var layer = TarArchive()
    try layer.addFile("pause", PauseExecutable.bytes, mode: 0o755)
    return OCIImage(
      repository: "docker.io/taffrail/pause", tags: ["1"],
      runtimeConfiguration: ["Entrypoint": ["/pause"]], layer: layer)
  }

  private static func busybox() async throws -> OCIImage {
    let candidates = NodeRequirements.searchPath.split(separator: ":").map { "\($0)/busybox" }
    guard let program = candidates.first(where: FileManager.default.isExecutableFile) else {
      throw OperationError("found no busybox program; install the package busybox-static")
    }
    var layer = try baseFileSystem()
    try layer.addFile("bin/busybox", try contents(of: program), mode: 0o755)
    for applet in try await CommandRunner.check(Command([program, "--list"])).split(separator: "\n")
    where applet != "busybox" {
      try layer.addSymbolicLink("bin/\(applet)", to: "busybox")
    }
    // ldd lists nothing for a static executable.
    for library in libraries(ldd: await CommandRunner.run(Command(["ldd", program])).output) {
      try layer.addFile(String(library.dropFirst()), try contents(of: library), mode: 0o755)
    }
    return OCIImage(
      repository: "docker.io/taffrail/busybox", tags: ["1", "2"],
      runtimeConfiguration: [
        "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"], "Cmd": ["sh"],
        "WorkingDir": "/",
      ], layer: layer)
  }

  /// The absolute paths in the output of `ldd`: shared libraries and the dynamic linker.
  static func libraries(ldd output: String) -> [String] {
    Set(output.split(whereSeparator: \.isWhitespace).filter { $0.hasPrefix("/") }).map(String.init)
      .sorted()
  }

  private static func baseFileSystem() throws -> TarArchive {
    var layer = TarArchive()
    for path in ["dev", "home", "proc", "run", "sys", "www"] { try layer.addDirectory(path) }
    for path in ["tmp", "var/tmp"] { try layer.addDirectory(path, mode: 0o1777) }
    try layer.addDirectory("root", mode: 0o700)
    for (path, target) in [("usr/bin", "../bin"), ("usr/sbin", "../bin"), ("sbin", "bin")] {
      try layer.addSymbolicLink(path, to: target)
    }
    let users = """
      root:x:0:0:root:/root:/bin/sh
      www:x:33:33:www:/www:/bin/false
      nobody:x:65534:65534:nobody:/:/bin/false

      """
    try layer.addFile("etc/passwd", Array(users.utf8))
    try layer.addFile("etc/group", Array("root:x:0:\nwww:x:33:\nnobody:x:65534:\n".utf8))
    try layer.addFile("etc/nsswitch.conf", Array("hosts: files dns\n".utf8))
    return layer
  }

  private static func contents(of path: String) throws -> [UInt8] {
    guard let data = FileManager.default.contents(atPath: path) else {
      throw OperationError("cannot read \(path)")
    }
    return Array(data)
  }
}
