import ClusterConfiguration
import ContainerRuntime
import Foundation
import KubernetesClient
import PodNetwork

/// Imports image archives into a node's containerd, the built-in ones first. No failure keeps the
/// kubelet from starting.
public struct ImageImport: Sendable {
  /// The longest wait for containerd before the kubelet starts without it.
  private static let runtimeWaitSeconds: Int = 10
  /// The longest wait for the first attempt at all archives.
  private static let importWaitMilliseconds: Int = 30_000
  private static let maximumRetrySeconds: Int = 300

  private let runtime: NodeRuntime
  private let directory: String
  private let includesBuiltIn: Bool
  private let log: @Sendable (String) -> Void

  /// Creates an import.
  ///
  /// - Parameters:
  ///   - runtime: The node's runtime.
  ///   - directory: Holds the `.tar` archives; it need not exist.
  ///   - includesBuiltIn: Whether to generate and import the built-in images as well.
  ///   - log: Takes one line for each failure.
  public init(
    runtime: NodeRuntime, directory: String, includesBuiltIn: Bool,
    log: @escaping @Sendable (String) -> Void
  ) {
    self.runtime = runtime
    self.directory = directory
    self.includesBuiltIn = includesBuiltIn
    self.log = log
  }

  /// Returns when every archive is imported or the task is cancelled.
  ///
  /// - Parameter startKubelet: Called once: after the first attempt, so that pods normally find
  ///   their images, or when that takes too long.
  public func run(startKubelet: () -> Void) async {
    record(pending: Self.archives(in: directory))
    let first = Task { await attempt(skipping: []) }
    var (imported, isComplete) = await withTaskCancellationHandler {
      await Task { _ = await first.value }.ended(withinMilliseconds: Self.importWaitMilliseconds)
      if !Task.isCancelled { startKubelet() }
      return await first.value
    } onCancel: {
      first.cancel()
    }
    var pause = 2
    while !isComplete, (try? await Task.sleep(for: .seconds(pause))) != nil {
      let before = imported
      (imported, isComplete) = await attempt(skipping: imported)
      // A corrupt archive is retried ever more rarely; an unusable runtime is not.
      let limit = before.isEmpty ? 5 : Self.maximumRetrySeconds
      pause = min(pause * 2, limit)
    }
  }

  private func attempt(skipping done: Set<String>) async -> (Set<String>, isComplete: Bool) {
    do {
      try await runtime.waitUntilServing(seconds: Self.runtimeWaitSeconds)
    } catch {
      report("containerd is not responding; see its log, and \(runtime.stateRemedy)")
      record(pending: [])
      return (done, false)
    }
    var (imported, isComplete) = (done, true)
    // In /run on a host, so that they are never stale and need no disk space.
    let builtIn = "\(runtime.runDirectory)/images"
    defer { try? FileManager.default.removeItem(atPath: builtIn) }
    if includesBuiltIn {
      do {
        try? FileManager.default.removeItem(atPath: builtIn)
        for warning in try await BuiltInImages.write(to: builtIn) where done.isEmpty {
          report(warning)
        }
      } catch {
        report("cannot generate the built-in images; retrying: \(error)")
        isComplete = false
      }
    }
    let archives = [builtIn, directory].flatMap(Self.archives).filter { !done.contains($0) }
    for (index, archive) in archives.enumerated() {
      guard !Task.isCancelled else { return (imported, false) }
      record(pending: Array(archives[index...]))
      do {
        try await runtime.importImages([archive])
        imported.insert(archive)
      } catch {
        let remedy =
          archive.hasPrefix(builtIn)
          ? "check the free disk space; \(runtime.stateRemedy)"
          : (ImagePlatforms(archive: archive).mismatch().map { "\($0); " }
            ?? "check the free disk space, or ") + "replace or remove the archive"
        report("image import failed and will be retried: \(error); \(remedy)")
        isComplete = false
      }
    }
    record(pending: [], failed: archives.filter { !imported.contains($0) })
    return (imported, isComplete)
  }

  /// Publishes the progress for `ImageImportWait`. A full disk must not keep images from loading.
  private func record(pending: [String], failed: [String] = []) {
    guard let importer = ProcessIdentity.running(pid: getpid()) else { return }
    try? ImageImportProgress(pending: pending, failed: failed).write(for: runtime, by: importer)
  }

  private func report(_ line: String) {
    if !Task.isCancelled { log(line) }
  }

  static func archives(in directory: String) -> [String] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let builtIn = BuiltInImages.archiveNames
    let others = names.filter { $0.hasSuffix(".tar") && !builtIn.contains($0) }.sorted()
    return (builtIn.filter(names.contains) + others).map { "\(directory)/\($0)" }
  }
}
