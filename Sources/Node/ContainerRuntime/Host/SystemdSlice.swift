import Foundation
import PodNetwork

/// The systemd slice for a cgroup path: `/a/b-c` is the unit `a-b_c.slice`, inside `a.slice`.
public struct SystemdSlice: Sendable, Hashable {
  /// Holds the drop-in files that `systemctl set-property --runtime` writes.
  private static let dropInDirectory: String = "/run/systemd/system.control"

  private let components: [String]

  /// Creates the slice for a path. A dash separates the levels of a slice name, so dashes become
  /// underscores, as do characters that unit names do not allow.
  public init(path: String) {
    components = path.split(separator: "/").map { component in
      String(component.map { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == ".") ? $0 : "_" })
    }
  }

  private var stem: String { components.isEmpty ? "-" : components.joined(separator: "-") }

  /// The unit name.
  public var unit: String { "\(stem).slice" }

  /// The slice's cgroup, relative to the root of the hierarchy.
  public var directory: String {
    components.indices.map { "/\(components[...$0].joined(separator: "-")).slice" }.joined()
  }

  /// Sets resource properties such as `MemoryMax=1024` until the next boot.
  ///
  /// - Throws: `CommandError` if systemd rejects them.
  public func setProperties(_ properties: [String]) async throws {
    try await CommandRunner.check(
      Command(["systemctl", "set-property", "--runtime", "--", unit] + properties))
  }

  /// Keeps systemd from stopping the slice and its descendants when the host shuts down, so that
  /// the kubelet can stop the pods in order. Lasts until the next boot or `remove()`.
  ///
  /// - Throws: If a drop-in file cannot be written or systemd does not reload.
  public func exemptFromShutdown() async throws {
    let written = try writeShutdownDropIns(in: Self.dropInDirectory)
    guard !written.isEmpty else { return }
    do { try await CommandRunner.check(Command(["systemctl", "daemon-reload"])) } catch {
      // Without the files, the next start reloads again.
      for path in written { unlink(path) }
      throw error
    }
  }

  /// - Returns: The paths of the files that did not exist.
  func writeShutdownDropIns(in directory: String) throws -> [String] {
    // A name that ends in a dash applies to every unit with that prefix.
    try [unit, "\(stem)-.slice"].compactMap { name in
      let path = "\(directory)/\(name).d/10-taffrail-shutdown.conf"
      guard access(path, F_OK) != 0 else { return nil }
      try FileManager.default.createDirectory(
        atPath: "\(directory)/\(name).d", withIntermediateDirectories: true)
      try ConfigurationFile.write("[Unit]\nDefaultDependencies=no\n", to: path)
      return path
    }
  }

  /// Stops the slice and its descendants, killing their processes, and drops their properties.
  /// Blocks until systemd has finished. The root slice is never stopped.
  public func remove() {
    guard !components.isEmpty else { return }
    _ = CommandRunner.runBlocking(Command(["systemctl", "stop", "--", unit]))
    // `systemctl revert` would do this too, but it reloads every unit of the host.
    let files = FileManager.default
    for name in (try? files.contentsOfDirectory(atPath: Self.dropInDirectory)) ?? []
    where name == "\(unit).d" || (name.hasPrefix("\(stem)-") && name.hasSuffix(".slice.d")) {
      try? files.removeItem(atPath: "\(Self.dropInDirectory)/\(name)")
    }
  }
}
