import ClusterChecks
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

    public init() {}
  }

  private struct Status {
    var health: AlertHealth = AlertHealth()
    var messages: [Alert.State: Int] = [:]
    var failures: Int = 0
    var revision: UInt64 = 0
  }

  private static let saveInterval: Duration = .seconds(60)

  private let settings: Settings
  private let options: FindingFollower.Options
  private let store: AlertStore
  private let note: @Sendable (String) -> Void
  private let status: Mutex<Status> = Mutex(Status())

  /// - Parameter note: Receives failures, and the new gaps of a recording.
  public init(
    _ settings: Settings, _ options: FindingFollower.Options,
    note: @escaping @Sendable (String) -> Void
  ) throws {
    (self.settings, self.options, self.note) = (settings, options, note)
    let scope = options.namespace.map { "namespace \($0)" } ?? "all namespaces"
    store = try AlertStore(path: settings.statePath, scope: scope, note: note)
  }

  /// The reason why a fault might go unreported.
  public var unreadiness: String? { status.withLock(\.health.unreadiness) }

  public var metrics: [MetricFamily] {
    let (status, journal) = (status.withLock(\.self), store.journal)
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
        value: status.failures),
      MetricFamily(
        "taffrail_alerts_dropped_total", .counter, "Alerts that the webhook never got.",
        value: store.dropped),
      MetricFamily("taffrail_incidents_open", .gauge, "Open incidents.", value: journal.open.count),
    ]
  }

  /// Runs until the task is cancelled.
  ///
  /// - Parameters:
  ///   - open: Returns a history with every write so far.
  ///   - started: Called after the first attempt to read it.
  public func run(
    open: () async throws -> any LogSource, started: () -> Void, emit: (Alert) -> Void
  ) async throws {
    if let uid = try? await clusterUID(in: open()) { try store.bind(toCluster: uid) }
    let posting = Task { try await post() }
    defer { posting.cancel() }
    var follower = FindingFollower(options, resuming: store.journal)
    var (notices, saved): ([String]?, ContinuousClock.Instant?)
    var outage: (since: ContinuousClock.Instant, isReported: Bool)?
    while true {
      var alerts: [Alert] = []
      var cluster: String?
      let isSaveDue = saved.map { .now - $0 >= Self.saveInterval } ?? true
      let (start, since) = (
        ContinuousClock.now, follower.completeSince ?? follower.resumption?.time
      )
      do {
        let source = try await open()
        let lines = try await source.recording?.notices() ?? []
        for line in lines where notices?.contains(line) == false { note(line) }
        notices = lines
        if let gap = source.recording?.interruption { throw LogToolError(gap.cause) }
        if isSaveDue || outage != nil { cluster = try await clusterUID(in: source) }
        try await follower.advance(in: source, now: Timestamp.now.milliseconds) {
          alerts.append($0)
        }
        if outage.take()?.isReported == true { alerts.insert(Alert(state: .resumed), at: 0) }
      } catch {
        try Task.checkCancellation()
        let (since, wasReported) = outage ?? (.now, false)
        let isDue = .now - since >= .milliseconds(options.patience.fault)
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
        $0.revision = revision ?? 0
        $0.health.isChecking = outage == nil
        if let notice = $0.health.notice(ofSaveFailure: saveFailure) { alerts.append(notice) }
      }
      if saved == nil { started() }
      if !alerts.isEmpty || isSaveDue {
        publish(alerts, of: follower).forEach(emit)
        saved = .now
      }
      try await Task.sleep(for: min(max(.seconds(1), (.now - start) * 40), .seconds(4)))
    }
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
  private func publish(_ alerts: [Alert], of follower: FindingFollower) -> [Alert] {
    let named = alerts.map { alert in
      var alert = alert
      (alert.cluster, alert.page) = (settings.cluster, settings.page)
      status.withLock { $0.messages[alert.state, default: 0] += 1 }
      return alert
    }
    store.update { journal in
      (journal.open, journal.closed) = (follower.open, follower.closed)
      journal.position = follower.resumption
      if let webhook = settings.webhook { journal.unsent += named.map(webhook.body) }
    }
    return named
  }

  private func post() async throws {
    guard let webhook = settings.webhook else { return }
    // A notice that is rejected too is tried again after the next message, and holds up none.
    var mayNotify = true
    while true {
      // Slack accepts one message per second.
      try await Task.sleep(for: .seconds(1))
      if mayNotify, let missed = store.journal.missed, missed > 0 {
        mayNotify = false
        let text =
          "The webhook missed \(counted(missed, "message")). "
          + "The output of `taffrail check --follow` has all."
        let notice = Alert(state: .notice, cluster: settings.cluster, detail: text)
        guard try await deliver(webhook.body(of: notice), to: webhook) else { continue }
        store.update { $0.missed? -= missed }
      } else if let body = store.journal.unsent.first {
        store.remove(body, isDelivered: try await deliver(body, to: webhook))
        mayNotify = true
      }
    }
  }

  private func deliver(_ body: String, to webhook: AlertWebhook) async throws -> Bool {
    let isDelivered = try await webhook.deliver(body) { failure in
      status.withLock { ($0.failures, $0.health.isDelivering) = ($0.failures + 1, false) }
      note(failure)
    }
    status.withLock { $0.health.isDelivering = isDelivered }
    return isDelivered
  }
}
