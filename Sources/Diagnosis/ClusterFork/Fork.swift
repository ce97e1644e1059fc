import APIServer
import ControlPlane
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import LogTools
import Logging
import PastCluster

public struct ForkOptions: Sendable {
  /// The default namespace of the kubeconfig's context.
  public var namespace: String
  /// The next step for a client that asks for redacted Secret values.
  public var redactionAdvice: String

  public init(
    namespace: String = "default",
    redactionAdvice: String = "reading them needs the ClusterRole taffrail:history-secret-reader"
  ) {
    self.namespace = namespace
    self.redactionAdvice = redactionAdvice
  }
}

/// A private, writable copy of a cluster in memory, with the real API server, controllers and
/// scheduler, and with simulated kubelets.
///
/// It holds no credential of the cluster and opens no connection. Its components react only to
/// writes made in the fork.
public struct Fork: Sendable {
  /// The agent in the provenance of the writes that the fork's own components make.
  public static let componentAgent: String = "taffrail-fork"
  private static let pollInterval: Duration = .milliseconds(2)
  /// The longest that the components may take to fill their caches.
  private static let startTimeout: Duration = .seconds(600)

  public let configuration: KubeConfiguration
  private let server: PastServer
  private let seed: ForkSeed
  private let recorder: ForkRecorder
  private let scope: ReconcileScope
  private let reconciling: Task<Void, Never>

  /// The path of the administrator's kubeconfig. `stop` removes it.
  public var kubeconfig: String { server.kubeconfig }
  public var url: String { server.url }
  /// The newest revision.
  public var revision: Revision { seed.store.revision }
  /// The rejected writes so far.
  public var denials: [ForkDenial] { recorder.denials }

  /// Returns once the fork accepts writes. The caller must call `stop`.
  public static func start(_ state: PastState, options: ForkOptions, logger: Logger) async throws
    -> Fork
  {
    let seed = ForkSeed(state)
    let recorder = ForkRecorder(store: seed.store, coverage: state.coverage)
    let server = try await PastServer.start(
      state, store: seed.store, name: "taffrail-fork", namespace: options.namespace,
      redactionAdvice: options.redactionAdvice, logger: logger
    ) { configuration in
      if let settings = seed.cluster?.settings { configuration.apply(settings) }
      if let ranges = seed.serviceRanges { configuration.serviceRange = ranges.description }
      configuration.servesResourceMetrics = false
      configuration.disabledAdmissionPlugins.formUnion(seed.visibility.disabledAdmissionPlugins)
      configuration.offline?.fork = recorder
      configuration.offline?.keepsUnknownFields = state.foreign?.isNewer == true
    }
    let configuration: KubeConfiguration
    do {
      configuration = try KubeConfiguration.load(path: server.kubeconfig)
    } catch {
      await server.stop()
      throw error
    }
    let scope = ReconcileScope(baseRevision: state.revision)
    let reconcilers = ForkReconcilers(api: server.api, seed: seed, scope: scope, logger: logger)
    let startup = scope.beginWork()
    let fork = Fork(
      configuration: configuration, server: server, seed: seed, recorder: recorder, scope: scope,
      reconciling: Task.detached { await reconcilers.run(startup: startup) })
    guard await fork.waitUntilIdle(deadline: .now + startTimeout) else {
      await fork.stop()
      try Task.checkCancellation()
      throw LogToolError("the fork's controllers did not load its objects within \(startTimeout)")
    }
    return fork
  }

  /// Passes a new fork to `body`, and stops it afterwards.
  public static func run<Value>(
    _ state: PastState, options: ForkOptions = ForkOptions(), logger: Logger,
    _ body: (Fork) async throws -> Value
  ) async throws -> Value {
    let fork = try await start(state, options: options, logger: logger)
    do {
      let value = try await body(fork)
      await fork.stop()
      return value
    } catch {
      await fork.stop()
      throw error
    }
  }

  /// Waits until the components have nothing left to do, even after retrying what has failed.
  /// Work that waits for a time, such as a schedule, does not count.
  ///
  /// - Returns: false after the timeout, or if the task is cancelled.
  @discardableResult
  public func settle(timeout: Duration) async -> Bool {
    let deadline = ContinuousClock.now + timeout
    var retried: Revision?
    while await waitUntilIdle(deadline: deadline) {
      // Each failed retry may be reported in an Event.
      let events = GroupVersionResource.events.prefix()
      let progress = seed.store.lastRevision { !$0.key.hasPrefix(events) }
      if progress == retried { return true }
      guard ContinuousClock.now < deadline else { return false }
      retried = progress
      scope.expireTimers()
    }
    return false
  }

  public func outcome() -> ForkOutcome {
    let gaps = gaps
    return ForkOutcome(
      before: ForkSnapshot(seed.store.base), after: gaps.after, writes: gaps.writes,
      denials: recorder.denials, notSimulated: gaps.phrases, coverage: seed.checkedCoverage,
      webhookCalls: recorder.webhookCalls, foreign: seed.foreign, failedLists: seed.failedLists)
  }

  /// Returns the history so far, which starts at the copied state.
  public func history() -> any LogSource {
    StoreLogSource(
      store: ForkHistory(base: seed.store.base, events: seed.store.journal.events),
      access: UnrestrictedAccess(showsSecrets: true))
  }

  /// The parts of the cluster that this fork does not run whatever is written, as phrases.
  public var generalGaps: [String] { gaps.general }

  private var gaps: SimulationGaps {
    let (state, writes) = seed.store.journal
    return SimulationGaps(
      after: ForkSnapshot(state), writes: writes, skippedWebhooks: recorder.skippedWebhooks,
      visibility: seed.visibility, hasSettings: seed.cluster != nil,
      hasDenials: !recorder.denials.isEmpty, foreign: seed.foreign)
  }

  /// Stops serving and removes the credentials.
  public func stop() async {
    reconciling.cancel()
    await server.stop()
    await reconciling.value
    seed.store.stop()
  }

  private func waitUntilIdle(deadline: ContinuousClock.Instant) async -> Bool {
    while true {
      let revision = revision
      if scope.isIdle(at: revision), revision == self.revision { return true }
      guard ContinuousClock.now < deadline,
        (try? await Task.sleep(for: Self.pollInterval)) != nil
      else { return false }
    }
  }
}
