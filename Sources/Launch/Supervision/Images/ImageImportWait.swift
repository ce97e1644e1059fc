import ClusterConfiguration
import ContainerRuntime
import Foundation

/// Waits until nodes have tried to import each of their archives, and names the slow ones.
public struct ImageImportWait: Sendable {
  /// The longest wait for a new supervisor to begin. The wait for the nodes reports the cause.
  private static let startLimit: Duration = .seconds(30)
  /// An archive that takes longer gets a step of its own.
  private static let quietLimit: Duration = .seconds(2)
  private static let pollInterval: Duration = .milliseconds(50)

  private let runtimes: [NodeRuntime]
  private let supervisor: ProcessIdentity
  private let home: TaffrailHome
  private let progress: ProgressReport
  /// The longest wait for one archive.
  var archiveLimit: Duration = .seconds(3_600)

  public init(
    runtimes: [NodeRuntime], supervisor: ProcessIdentity, home: TaffrailHome,
    progress: ProgressReport
  ) {
    self.runtimes = runtimes
    self.supervisor = supervisor
    self.home = home
    self.progress = progress
  }

  /// - Parameter isNewSupervisor: Whether the imports may not have begun. A supervisor that was
  ///   already running may be of a release that publishes no progress.
  /// - Returns: A warning for each archive that a node could not import.
  /// - Throws: `OperationError` if an import does not end, or the supervisor exits during one.
  public func run(isNewSupervisor: Bool) async throws -> [String] {
    // Retries are not awaited: a node is done once its list has been empty.
    var lists: [NodeRuntime: ImageImportProgress] = [:]
    func refresh() {
      for runtime in runtimes where lists[runtime]?.pending.isEmpty != true {
        lists[runtime] = ImageImportProgress.read(for: runtime, by: supervisor)
      }
    }
    _ = try await wait(isNewSupervisor ? Self.startLimit : .zero) {
      refresh()
      return lists.count == runtimes.count
    }
    // The slowest node has the longest list.
    while let archive = lists.values.map(\.pending).max(by: { $0.count < $1.count })?.first {
      func isTried() -> Bool {
        refresh()
        return !lists.values.contains { $0.pending.contains(archive) }
      }
      if try await wait(Self.quietLimit, until: isTried) { continue }
      let name = URL(fileURLWithPath: archive).lastPathComponent
      try await progress.step("Importing the image archive \(name)") {
        if try await wait(archiveLimit, until: isTried) { return }
        throw OperationError(
          supervisor.isRunning
            ? "\(archive) is still being imported; repeat this command to wait again"
            : "the supervisor exited while it imported \(archive); see \(log)")
      }
    }
    return Set(lists.values.flatMap(\.failed)).sorted().map {
      "the import of \($0) failed and is retried in the background; see \(log)"
    }
  }

  private var log: String { home.logFile("supervisor") }

  /// Returns false if the time ran out or the supervisor exited.
  private func wait(_ limit: Duration, until isDone: () -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + limit
    while !isDone() {
      guard supervisor.isRunning, .now < deadline else { return false }
      try await Task.sleep(for: Self.pollInterval)
    }
    return true
  }
}
