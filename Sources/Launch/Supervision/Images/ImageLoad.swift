import ChildProcesses
import ContainerRuntime
import Foundation
import PodNetwork

/// `taffrail images load`: imports an archive into the runtimes of running nodes.
public struct ImageLoad: Sendable {
  private let runtimes: [NodeRuntime]
  private let scratchDirectory: String
  private let progress: ProgressReport

  /// - Parameter scratchDirectory: Holds a temporary copy of piped or compressed input.
  public init(
    runtimes: [NodeRuntime], scratchDirectory: String, progress: ProgressReport = ProgressReport()
  ) {
    self.runtimes = runtimes
    self.scratchDirectory = scratchDirectory
    self.progress = progress
  }

  /// Imports a file, or standard input for `-`, and prints the images of each node.
  ///
  /// - Throws: `OperationError` with each node that failed, after all were tried.
  public func run(source: String) async throws {
    let archive = try await OwnThread.value {
      try ImageArchive(source: source, scratchDirectory: scratchDirectory)
    }
    defer { withExtendedLifetime(archive) {} }
    let name = source == "-" ? "standard input" : source
    try Self.checkPlatforms(of: archive.path, name: name, progress: progress)
    var failures: [String] = []
    for runtime in runtimes {
      do {
        for line in try await load(archive, into: runtime) {
          progress.note("\(runtime.node): \(line)")
        }
      } catch let error as CommandError where !error.output.isEmpty {
        failures.append("\(runtime.node): \(error.output); check the archive and the free space")
      } catch {
        failures.append("\(runtime.node): \(error)")
      }
    }
    guard failures.isEmpty else {
      throw OperationError("cannot import \(name):\n" + failures.joined(separator: "\n"))
    }
  }

  /// Rejects an archive with an image for another platform, or only warns if the host emulates one.
  public static func checkPlatforms(of path: String, name: String, progress: ProgressReport) throws
  {
    guard let mismatch = ImagePlatforms(archive: path).mismatch() else { return }
    guard ImagePlatforms.isEmulated else {
      throw OperationError("cannot import \(name): \(mismatch); save the image for that platform")
    }
    progress.note("warning: \(mismatch)")
  }

  private func load(_ archive: ImageArchive, into runtime: NodeRuntime) async throws -> [String] {
    try await runtime.requireContainerd(to: "import archives")
    let lines = Self.summary(ofImport: try await runtime.importImages([archive.path]))
    guard !lines.isEmpty else {
      throw OperationError("the archive has no named image; save the image by its tag, not its ID")
    }
    return lines
  }

  /// Returns one line for each image in the output of `ctr images import`. Output in another form
  /// than that of containerd 1.x is returned as it is.
  static func summary(ofImport output: String) -> [String] {
    let lines = output.split(separator: "\n")
    let names = lines.filter { $0.hasPrefix("unpacking ") }.compactMap {
      $0.split(separator: " ").dropFirst().first
    }
    return names.isEmpty ? lines.map(String.init) : names.map { "imported \($0)" }
  }
}
