import ClusterChecks
import KubernetesClient
import KubernetesCore
import LogTools
import MetricFamilies
import RecordedLog
import Synchronization

/// Runs a follower for `check --follow`: prints and posts its alerts, and saves its incidents.
public final class AlertService: Sendable {
  public struct Settings: Sendable {
    /// The name in alerts.
    public var cluster: String = ""
    public var page: String?
    public var statePath: String?
    public var webhook: AlertWebhook?
    public var alertmanagers: [Alertmanager] = []
    /// Whether another process continues when this one is stopped.
    public var hasSuccessor: Bool = false
    /// The error of a setting that was left out.
    public var fault: String?

    public init() {}
  }

  /// Returns a history with every write so far.
  public typealias Opener = @Sendable () async throws -> any LogSource

  private struct Status {
    var health: AlertHealth = AlertHealth()
    var messages: [Alert.State: Int] = [:]
    var revision: UInt64 = 0
    var lastRound: ContinuousClock.Instant = .now
    /// Whether the last message about the checks themselves was an interruption.
    var isInterrupted: Bool = false
    /// The webhook's last message that the checks continue.
    var resumptionBody: String?
  }

  private static let stallLimit: Duration = .seconds(300)
  private static let saveInterval: Duration = .seconds(60)
  /// Two must fit into the time for which a recorder waits for its readers.
  private static let viewLifetime: Duration = .milliseconds(250)

  private let settings: Settings
  private let options: FindingFollower.Options
  private let store: AlertStore
  private let delivery: AlertDelivery
  private let note: @Sendable (String) -> Void
  private let status: Mutex<Status> = Mutex(Status())
  /// Searches can occupy every thread of the shared pool.
  private let executor: DedicatedExecutor = DedicatedExecutor(label: "taffrail.alerts")

  /// - Parameter note: Receives failures, and the new gaps of a recording.
  public init(
    _ settings: Settings, _ options: FindingFollower.Options,
    note: @escaping @Sendable (String) -> Void
  ) throws {
    (self.settings, self.options, self.note) = (settings, options, note)
    let scope = options.namespace.map { "namespace \($0)" } ?? "all namespaces"
    store = try AlertStore(path: settings.statePath, scope: scope, note: note)
    delivery = AlertDelivery(settings, namespace: options.namespace, store: store, note: note)
  }

  /// The reason why a fault might go unreported.
  public var unreadiness: String? {
    var (health, lastRound) = status.withLock { ($0.health, $0.lastRound) }
    if .now - lastRound > Self.stallLimit { health.isChecking = false }
    health.isDelivering = delivery.status.failing.isEmpty
    return settings.fault ?? health.unreadiness
  }

  public var metrics: [MetricFamily] {
    let (status, journal, delivery) = (status.withLock(\.self), store.journal, delivery.status)
    var messages = MetricFamily("taffrail_alerts_total", .counter, "Alerts by their state.")
    for state in Alert.State.allCases {
      messages.add(Double(status.messages[state] ?? 0), ["state": state.rawValue])
    }
    return [
      messages,
      MetricFamily(
        "taffrail_alerts_checking", .gauge, "Whether the checks see the cluster's present.",
        value: status.health.isChecking ? 1 : 0),
      MetricFamily(
        "taffrail_alerts_checked_revision", .gauge, "The last revision that the checks have seen.",
        value: Int(clamping: status.revision)),
      MetricFamily(
        "taffrail_alerts_unsent", .gauge, "Alerts that wait for the webhook.",
        value: journal.unsent.count),
      MetricFamily(
        "taffrail_alerts_webhook_failures_total", .counter, "Failed requests to the webhook.",
        value: delivery.webhookFailures),
      MetricFamily(
        "taffrail_alerts_alertmanager_failures_total", .counter,
        "Failed requests to an Alertmanager.", value: delivery.alertmanagerFailures),
      MetricFamily(
        "taffrail_alerts_dropped_total", .counter, "Alerts that a receiver never got.",
        value: store.dropped),
      MetricFamily("taffrail_incidents_open", .gauge, "Open incidents.", value: journal.open.count),
    ]
  }

  /// Runs until the task is cancelled.
  ///
  /// - Parameter started: Called after the first attempt to read the history.
  public func run(open: @escaping Opener, started: () -> Void, emit: (Alert) -> Void) async throws {
    var senders = settings.alertmanagers.map { receiver in
      Task { try await delivery.run(receiver) }
    }
    defer { for sender in senders { sender.cancel() } }
    if let uid = try? await clusterUID(in: open()) { try store.bind(toCluster: uid) }
    senders.append(Task { try await delivery.runWebhook() })
    do {
      try await withTaskExecutorPreference(executor) {
        try await follow(open: open, started: started, emit: emit)
      }
    } catch is CancellationError where settings.hasSuccessor && owesResumption {
      await Task { await endInterruption(open: open) }.value
    }
  }

  private func follow(open: Opener, started: () -> Void, emit: (Alert) -> Void) async throws {
    var follower = FindingFollower(options, resuming: store.journal)
    // Alertmanager takes a cause at any time.
    follower.interest.includesPresent = !settings.alertmanagers.isEmpty
    var (notices, saved): ([String]?, ContinuousClock.Instant?)
    var outage: (since: ContinuousClock.Instant, isReported: Bool)?
    if store.journal.interrupted == true { outage = (.now, true) }
    while true {
      var alerts: [Alert] = []
      var cluster: String?
      let isSaveDue = saved.map { .now - $0 >= Self.saveInterval } ?? true
      let (start, since) = (
        ContinuousClock.now, follower.completeSince ?? follower.resumption?.time
      )
      let causes = follower.open.map(\.explanation)
      do {
        do {
          // This view ends before the replay.
          let source = try await open()
          let lines = try await source.recording?.notices() ?? []
          for line in lines where notices?.contains(line) == false { note(line) }
          notices = lines
          if let gap = source.recording?.interruption { throw LogToolError(gap.cause) }
          if isSaveDue || outage != nil { cluster = try await clusterUID(in: source) }
        }
        let source = try await follower.advance(
          opening: open, every: Self.viewLifetime, now: Timestamp.now.milliseconds)
        if outage.take()?.isReported == true { alerts.append(Alert(state: .resumed)) }
        alerts += follower.messages(in: source, now: Timestamp.now.milliseconds)
      } catch {
        try Task.checkCancellation()
        alerts += follower.messages(in: nil, now: Timestamp.now.milliseconds)
        let (since, wasReported) = outage ?? (.now, false)
        let isDue = wasReported || .now - since >= .milliseconds(options.patience.fault)
        if isDue, !wasReported { alerts.append(Alert(state: .interrupted, detail: "\(error)")) }
        outage = (since, isDue)
      }
      // Another cluster can also take the source's place between two reads.
      if cluster == nil, outage == nil, !alerts.isEmpty {
        cluster = try? await clusterUID(in: open())
      }
      if let cluster { try store.bind(toCluster: cluster) }
      if let since, follower.completeSince ?? since > since {
        let text = "Skipped to the present; losses and short faults in between were not checked."
        alerts.append(Alert(state: .notice, detail: text))
      }
      let (saveFailure, revision) = (store.saveFailure, follower.position?.revision)
      status.withLock {
        ($0.revision, $0.isInterrupted) = (revision ?? 0, outage?.isReported == true)
        ($0.health.isChecking, $0.lastRound) = (outage == nil, .now)
        if let notice = $0.health.notice(ofSaveFailure: saveFailure) { alerts.append(notice) }
      }
      let isFirst = saved == nil
      if isFirst, let fault = settings.fault { alerts.append(Alert(state: .notice, detail: fault)) }
      if !alerts.isEmpty || isSaveDue || causes != follower.open.map(\.explanation) {
        alerts = publish(alerts, of: follower, isChecking: outage == nil)
        saved = .now
      }
      if isFirst { started() }
      alerts.forEach(emit)
      let rest = Self.rest(after: .now - start, isSearching: follower.isSearching)
      try await executor.sleep(milliseconds: Int64(rest / .milliseconds(1)))
    }
  }

  /// Larger rounds cost less per write, but a busy follower must not fall behind for that.
  private static func rest(after work: Duration, isSearching: Bool) -> Duration {
    min(isSearching ? .seconds(1) : max(.seconds(1), work * 40), max(.zero, .seconds(4) - work))
  }

  /// A queued message counts too: the successor's state may be from before the interruption.
  private var owesResumption: Bool {
    let (isInterrupted, body) = status.withLock { ($0.isInterrupted, $0.resumptionBody) }
    return isInterrupted || body.map(store.journal.unsent.contains) == true
  }

  /// Tells the receivers that the checks continue, which the successor cannot know to be news.
  private func endInterruption(open: Opener) async {
    guard (try? await open().moment(.latest)) != nil else { return }
    store.update { $0.alertmanager?.resume(now: Timestamp.now.milliseconds) }
    await delivery.sendLast(Alert(state: .resumed, cluster: settings.cluster))
  }

  /// Returns nil without a state file, or if `kube-system` is hidden or not yet recorded.
  private func clusterUID(in source: any LogSource) async throws -> String? {
    guard settings.statePath != nil else { return nil }
    do {
      let query = ObjectQuery(resource: "namespaces", namespace: "kube-system")
      return try await source.objects(query).objects.first?.object?.meta.uid
    } catch let error as LogToolError where error.isOutOfSight {
      return nil
    }
  }

  /// Saves the incidents together with their messages, so that a crash loses neither.
  private func publish(_ alerts: [Alert], of follower: FindingFollower, isChecking: Bool) -> [Alert]
  {
    func named(_ alert: Alert) -> Alert {
      var alert = alert
      (alert.cluster, alert.page) = (settings.cluster, settings.page)
      return alert
    }
    let (alerts, now) = (alerts.map(named), Timestamp.now.milliseconds)
    status.withLock { for alert in alerts { $0.messages[alert.state, default: 0] += 1 } }
    let bodies = settings.webhook.map { alerts.map($0.body) } ?? []
    for (alert, body) in zip(alerts, bodies) where alert.state == .resumed {
      status.withLock { $0.resumptionBody = body }
    }
    let isInterrupted = status.withLock(\.isInterrupted)
    var dropped = 0
    store.update { journal in
      (journal.open, journal.closed) = (follower.open, follower.closed)
      journal.position = follower.resumption
      journal.unsent += bodies
      // A server ends its own interruption when it stops, too late to tell its successor.
      journal.interrupted = isInterrupted && !settings.hasSuccessor ? true : nil
      guard !settings.alertmanagers.isEmpty else {
        journal.alertmanager = nil
        return
      }
      var ledger = journal.alertmanager ?? AlertmanagerLedger()
      for alert in alerts { dropped += ledger.add(alert) }
      let firing = follower.open.filter { !$0.isUnposted }.map { named(Alert(opening: $0)) }
      ledger.follow(open: firing, closed: follower.closed, now: now)
      if isChecking { ledger.resume(now: now) }
      journal.alertmanager = ledger
    }
    store.count(dropped: dropped)
    return alerts
  }
}
