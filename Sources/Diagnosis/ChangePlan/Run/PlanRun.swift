import ChildProcesses
import ClusterChecks
import ClusterFork
import CommandSandbox
import Foundation
import KubernetesClient
import LogTools
import Logging
import PastCluster

/// Makes one change in a fork and waits for it to settle, within a time limit.
public struct PlanRun {
  public typealias Result = (outcome: ForkOutcome, ending: PlanReport.Ending)

  private static let observationInterval: Duration = .milliseconds(200)

  private let fork: Fork
  private let deadline: ContinuousClock.Instant
  private let timeLimitText: String

  public init(_ fork: Fork, timeLimit: Duration, timeLimitText: String) {
    self.fork = fork
    self.timeLimitText = timeLimitText
    deadline = .now + timeLimit
  }

  /// Makes a change in a new fork of `past`, and passes the report to `inspect` while the fork runs.
  ///
  /// - Parameters:
  ///   - namespace: The default namespace of the change.
  ///   - note: Receives the error of each object that was not applied.
  public static func plan<Value>(
    _ change: ProposedChange, on past: PastState, namespace: String, gate: FindingGate,
    timeLimit: (duration: Duration, text: String), note: (String) -> Void,
    inspect: (PlanReport, Fork) async throws -> Value
  ) async throws -> Value {
    var logger = Logger(label: "taffrail.plan") { StreamLogHandler.standardError(label: $0) }
    logger.logLevel = .critical
    let options = ForkOptions(namespace: change.namespace ?? namespace)
    return try await Fork.run(past, options: options, logger: logger) { fork in
      let run = PlanRun(fork, timeLimit: timeLimit.duration, timeLimitText: timeLimit.text)
      let (outcome, ending) =
        switch change.content {
        case .command(let command, let contexts, let isolation):
          try await run.execute(
            command, input: change.input, contexts: contexts, isolation: isolation)
        case .manifests(let manifests):
          try await run.apply(manifests, namespace: change.namespace, report: note)
        }
      try Task.checkCancellation()
      let report = PlanReport(
        Consequences(outcome), ending: ending, revision: past.revision,
        isolation: change.isolation, gate: gate)
      return try await inspect(report, fork)
    }
  }

  /// - Parameter report: Receives the error of each object that was not applied.
  public func apply(_ manifests: PlanManifests, namespace: String?, report: (String) -> Void)
    async throws -> Result
  {
    let client = try HTTPSClient(
      configuration: fork.configuration, options: .init(userAgent: "taffrail-plan"))
    defer { client.shutDown() }
    let failures = try await manifests.apply(with: client, namespace: namespace) { _ in
      _ = await fork.settle(timeout: deadline - .now)
    }
    guard let first = failures.first(where: { !$0.isDenial }) ?? failures.first else {
      return await finish(.completed)
    }
    for failure in failures { report(TerminalText.escaped(failure.message)) }
    let message = first.message + (failures.count > 1 ? " (1 of \(failures.count) errors)" : "")
    return await finish(first.isDenial ? .rejected(message) : .failed(message))
  }

  /// Runs a command against the fork. A blocked connection ends it.
  public func execute(
    _ command: [String], input: RepeatableInput? = nil, contexts: ForkContexts,
    isolation: Isolation
  ) async throws -> Result {
    let endpoint = try ForkEndpoint(forwardingTo: fork.configuration.port)
    defer { endpoint.stop() }
    // Next to the fork's own kubeconfig, so that stopping the fork removes the files.
    let directory = URL(fileURLWithPath: fork.kubeconfig).deletingLastPathComponent().path
    let running = try await ConfinedCommand(
      command, input: input, contexts: contexts, isolation: isolation, server: fork.configuration,
      port: endpoint.port, directory: directory)
    var result: Result
    do {
      let client = try HTTPSClient(
        configuration: fork.configuration, options: .init(userAgent: "taffrail-plan"))
      defer { client.shutDown() }
      result = try await wait(for: running, named: command[0], at: endpoint, client)
      var activity = ClientActivity()
      activity.observe(metrics: try await Self.metrics(client), elapsed: .zero)
      result.outcome.listedByClient = activity.listed
      await running.stop()
    } catch {
      await running.stop()
      throw error
    }
    if let obstacle = running.obstacle {
      result.ending = .failed(obstacle)
    } else if result.ending == .completed, !endpoint.wasContacted {
      result.ending = .failed(
        "\(command[0]) never contacted the fork, so nothing was planned; make it use the "
          + "KUBECONFIG that it is given")
    }
    return result
  }

  /// The outcome is taken before the command is stopped, because helm writes when it is signalled.
  private func wait(
    for command: ConfinedCommand, named name: String, at endpoint: ForkEndpoint,
    _ client: HTTPSClient
  ) async throws -> Result {
    let process = command.process
    var detector = StallDetector()
    var activity = ClientActivity()
    var observed = ContinuousClock.now
    while process.isRunning {
      try await Task.sleep(for: .milliseconds(10))
      guard command.obstacle == nil else { return (fork.outcome(), .stopped) }
      guard .now < deadline else {
        return (
          fork.outcome(),
          .failed("\(name) did not finish within \(timeLimitText); raise --timeout")
        )
      }
      guard .now - observed >= Self.observationInterval else { continue }
      if await fork.settle(timeout: Self.observationInterval) {
        // A pause of this process is no evidence that the command waited.
        let elapsed = min(.now - observed, Self.observationInterval * 5)
        let outcome = fork.outcome()
        activity.observe(metrics: try await Self.metrics(client), elapsed: elapsed)
        let waited = endpoint.isConnected && activity.isWaiting ? elapsed : .zero
        if detector.isStalled(outcome, connected: waited, isWatching: activity.isWatching),
          process.isRunning
        {
          return (outcome, .stopped)
        }
      }
      observed = .now
    }
    let exit = process.wait()
    return await finish(exit == .exited(0) ? .completed : .rejected("\(name) \(exit)"))
  }

  private static func metrics(_ client: HTTPSClient) async throws -> String {
    String(decoding: try await client.raw(method: "GET", path: "/metrics").body, as: UTF8.self)
  }

  private func finish(_ ending: PlanReport.Ending) async -> Result {
    guard await fork.settle(timeout: deadline - .now) else {
      return (
        fork.outcome(),
        .failed("the change did not settle within \(timeLimitText); raise --timeout")
      )
    }
    return (fork.outcome(), ending)
  }
}
