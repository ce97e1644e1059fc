import ClusterConfiguration
import Foundation

/// Stops the processes of a data directory, also after their supervisor was killed.
public struct ProcessStop: Sendable {
  /// The sum of the stages' timeouts, and time to tear down nodes.
  private static let supervisorSeconds: Int = 60

  private let home: TaffrailHome
  private let progress: ProgressReport

  public init(home: TaffrailHome, progress: ProgressReport) {
    self.home = home
    self.progress = progress
  }

  /// Stops the supervisor, and then any process that it left running.
  public func run(of subject: String) async throws {
    if let supervisor = ProcessIdentity.running(pidFile: home.pidFile("supervisor")) {
      try await progress.step("Stopping the \(subject)") {
        supervisor.signal(SIGTERM)
        if try await !ended([supervisor], withinSeconds: Self.supervisorSeconds) {
          supervisor.signal(SIGKILL)
          _ = try await ended([supervisor], withinSeconds: 5)
        }
      }
    }
    let left = RunningProcesses.all(home: home)
    if !left.isEmpty {
      try await progress.step("Stopping \(left.map(\.name).joined(separator: ", "))") {
        try await stop(left)
      }
    }
  }

  /// Stops unsupervised processes in the order of their stages.
  private func stop(_ processes: [(name: String, process: ProcessIdentity)]) async throws {
    for stage in ProcessSpecification.Stage.allCases.reversed() {
      let members = processes.filter { ProcessSpecification.stage(ofName: $0.name) == stage }
        .map(\.process)
      for process in members { process.signal(SIGTERM) }
      let seconds = Int(stage.stopTimeoutMilliseconds / 1000)
      if try await ended(members, withinSeconds: seconds) { continue }
      for process in members { process.signal(SIGKILL) }
      guard try await ended(members, withinSeconds: 5) else {
        let pids = members.filter(\.isRunning).map { String($0.pid) }
        throw OperationError("cannot stop processes \(pids.joined(separator: ", "))")
      }
    }
  }

  private func ended(_ processes: [ProcessIdentity], withinSeconds seconds: Int) async throws
    -> Bool
  {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while processes.contains(where: \.isRunning) {
      guard ContinuousClock.now < deadline else { return false }
      try await Task.sleep(for: .milliseconds(20))
    }
    return true
  }
}
