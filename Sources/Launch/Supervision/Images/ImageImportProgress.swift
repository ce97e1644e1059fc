import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation

/// The state of a node's latest attempt to import its archives, which the supervisor publishes in
/// the node's run directory.
struct ImageImportProgress: Sendable, Hashable, Codable {
  private struct Record: Codable {
    /// Distinguishes the record from that of an earlier supervisor.
    var importer: String
    var progress: ImageImportProgress
  }

  /// The paths of the archives that remain, beginning with the one in flight.
  var pending: [String]
  /// The paths of the archives that are retried. Set when the attempt has ended.
  var failed: [String]

  /// Returns nil if `importer` has not written a record for this node.
  static func read(for runtime: NodeRuntime, by importer: ProcessIdentity) -> ImageImportProgress? {
    guard let data = FileManager.default.contents(atPath: path(for: runtime)),
      let record = try? JSONDecoder().decode(Record.self, from: data),
      record.importer == importer.text
    else { return nil }
    return record.progress
  }

  func write(for runtime: NodeRuntime, by importer: ProcessIdentity) throws {
    let data = try JSONEncoder().encode(Record(importer: importer.text, progress: self))
    do { try AtomicFile.write(bytes: Array(data), to: Self.path(for: runtime), mode: 0o644) } catch
    {
      // A stale record would keep the reader waiting.
      unlink(Self.path(for: runtime))
      throw error
    }
  }

  private static func path(for runtime: NodeRuntime) -> String {
    "\(runtime.runDirectory)/image-import.json"
  }
}
