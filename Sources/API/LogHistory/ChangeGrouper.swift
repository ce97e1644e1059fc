import JSONDocument
import Keyspace

/// Groups external changes into the runs of the clients that made them.
///
/// Writes of different users or user agents are never grouped. Within those of one writer:
/// - A kubectl session is one run.
/// - A Helm run lasts from the pending release record to the deployed or failed one. Annotations
///   assign objects to the runs of releases that are upgraded at the same time.
/// - Other writes form a burst, which ends at a pause or when an object is written again.
struct ChangeGrouper: Sendable {
  /// No run contains a longer pause. It bounds the context that grouping needs.
  static let horizonMilliseconds: UInt64 = 3_600_000
  private static let burstPauseMilliseconds: UInt64 = 2_000
  /// kubectl waits for nothing between the objects of a manifest.
  private static let kubectlPauseMilliseconds: UInt64 = 1_000
  /// Helm waits this long for CRDs to be established before it writes the release record.
  private static let preparationPauseMilliseconds: UInt64 = 60_000

  private struct Writer: Hashable {
    var user: ExactString
    var impersonator: ExactString
    var agent: String
  }

  private struct Target: Hashable {
    var key: Key
    var subresource: String
  }

  private struct Burst {
    var group: Int
    var targets: Set<Target> = []
    var releaseID: String?
    /// Whether every write is one that Helm makes before the release record.
    var isPreparation: Bool = true
    /// Whether every write deletes an unmarked object, as Helm does before a pre-delete hook.
    var isHookCleanup: Bool = true
  }

  private struct HelmRun {
    var group: Int
    var namespace: String
    var version: Int
    var isUninstall: Bool
    var isOpen: Bool = true
    /// The last write of the release record, which Helm repeats before each hook.
    var recordRevision: Revision = 0
  }

  /// The groups that a writer's next write may join.
  private struct Candidates {
    var sessions: [String: Int] = [:]
    var helmRuns: [String: HelmRun] = [:]
    var burst: Burst?
  }

  private struct Group {
    var command: String
    var changes: [Change] = []
    var releaseStatus: String?
  }

  private var groups: [Group] = []
  private var writers: [Writer: Candidates] = [:]

  /// Groups changes, which must be in revision order. The result is ordered by first revision.
  static func sets(of changes: [Change]) -> [ChangeSet] {
    var grouper = ChangeGrouper()
    var last: (revision: Revision, group: Int)?
    for change in changes {
      let revision = change.event.revision
      let group = last.flatMap { $0.revision == revision ? $0.group : nil } ?? grouper.place(change)
      grouper.groups[group].changes.append(change)
      last = (revision, group)
    }
    return grouper.groups.compactMap {
      ChangeSet(changes: $0.changes, command: $0.command, releaseStatus: $0.releaseStatus)
    }
  }

  /// Returns the index of the group of a transaction, given its first change.
  private mutating func place(_ change: Change) -> Int {
    let event = change.event
    let writer = Writer(
      user: ExactString(event.provenance.user),
      impersonator: ExactString(event.provenance.impersonator),
      // Helm's field managers differ in case.
      agent: event.evidence == nil ? event.provenance.agent : event.provenance.agent.lowercased())
    var candidates = writers.removeValue(forKey: writer) ?? Candidates()
    defer { writers[writer] = candidates }
    if let session = event.session {
      if let group = candidates.sessions[session.id],
        pause(group, event) <= Self.horizonMilliseconds
      {
        return group
      }
      let group = newGroup(session.command.isEmpty ? event.program : session.command)
      candidates.sessions[session.id] = group
      return group
    }
    candidates.helmRuns = candidates.helmRuns.filter { _, run in
      pause(run.group, event)
        <= (run.isOpen ? Self.horizonMilliseconds : Self.burstPauseMilliseconds)
    }
    return placeRecord(change, &candidates) ?? helmRun(ofObject: change, candidates)
      ?? placeInBurst(change, &candidates)
  }

  /// Starts, continues or ends a Helm run; nil if the change is not a run's release record.
  private mutating func placeRecord(_ change: Change, _ candidates: inout Candidates) -> Int? {
    guard let marker = change.helm, let record = marker.record else { return nil }
    let event = change.event
    var current = candidates.helmRuns[marker.releaseID]
    if event.kind == .put, let action = Self.actions[record.status] {
      let isUninstall = action == "uninstall"
      let continues = current.map {
        $0.isOpen && $0.version == record.version && $0.isUninstall == isUninstall
          && event.previousRevision > 0
      }
      if continues != true {
        let group = takePreparation(of: marker, before: event, &candidates) ?? newGroup("")
        groups[group].command = "helm \(action) \(marker.release)"
        current = HelmRun(
          group: group, namespace: marker.namespace, version: record.version,
          isUninstall: isUninstall)
      }
    }
    // Outside an uninstall, a deletion prunes the history before the next run.
    guard var run = current,
      run.isUninstall || event.kind == .put && (run.isOpen || record.status == "superseded")
    else { return nil }
    run.recordRevision = event.revision
    if record.version == run.version, run.isOpen {
      run.isOpen = event.kind == .put && Self.actions[record.status] != nil
      groups[run.group].releaseStatus = event.kind == .put ? record.status : "uninstalled"
    }
    candidates.helmRuns[marker.releaseID] = run
    return run.group
  }

  /// The Helm commands, by the status that they give the release record while they run.
  private static let actions: [String: String] = [
    "pending-install": "install", "pending-upgrade": "upgrade", "pending-rollback": "rollback",
    "uninstalling": "uninstall",
  ]

  /// Ends the burst, and returns its group if it prepared the run that `event` starts.
  private func takePreparation(
    of marker: HelmMarker, before event: LoggedEvent, _ candidates: inout Candidates
  ) -> Int? {
    guard let burst = candidates.burst, burst.releaseID ?? marker.releaseID == marker.releaseID
    else { return nil }
    candidates.burst = nil
    let pause = pause(burst.group, event)
    let belongs =
      marker.record.flatMap { Self.actions[$0.status] } == "uninstall"
      ? burst.isHookCleanup && pause <= Self.burstPauseMilliseconds
      : burst.isPreparation && pause <= Self.preparationPauseMilliseconds
    return belongs ? burst.group : nil
  }

  /// Returns the group of the Helm run that wrote an object other than a release record.
  private func helmRun(ofObject change: Change, _ candidates: Candidates) -> Int? {
    let event = change.event
    if let marker = change.helm {
      guard marker.record == nil, let run = candidates.helmRuns[marker.releaseID] else {
        return nil
      }
      // --cleanup-on-fail deletes objects after the run has failed.
      let isCleanup = event.isDeletion && groups[run.group].releaseStatus == "failed"
      return run.isOpen || isCleanup ? run.group : nil
    }
    guard !Self.isPreparation(change) else { return nil }
    func rank(_ run: HelmRun) -> (Int, Revision) {
      (event.key.belongs(to: run.namespace) ? 1 : 0, run.recordRevision)
    }
    return candidates.helmRuns.values.filter(\.isOpen).max { rank($0) < rank($1) }?.group
  }

  private mutating func placeInBurst(_ change: Change, _ candidates: inout Candidates) -> Int {
    let event = change.event
    let target = Target(key: event.key, subresource: event.provenance.subresource)
    let isPreparation = Self.isPreparation(change)
    let releaseID = change.helm?.releaseID
    func continues(_ burst: Burst) -> Bool {
      guard groups[burst.group].changes.last.map({ Self.mayShareBurst($0.event, event) }) ?? true
      else { return false }
      let isWaiting = burst.isPreparation && isPreparation && event.program == "helm"
      var limit = isWaiting ? Self.preparationPauseMilliseconds : Self.burstPauseMilliseconds
      if event.program == "kubectl" {
        // Only a drain, which marks pods, writes again after it has deleted.
        let followsDeletion = groups[burst.group].changes.last?.event.isDeletion == true
        if followsDeletion, !event.isDeletion, target.subresource.isEmpty { return false }
        limit = Self.kubectlPauseMilliseconds
      }
      let isOtherRelease =
        event.program == "helm" && releaseID != nil && burst.releaseID ?? releaseID != releaseID
      // A recording has no sessions. A revert writes an object twice, and so may a deletion.
      let mayRepeat =
        event.evidence != nil
        && (event.program == "taffrail-revert"
          || event.isDeletion && groups[burst.group].changes.last?.event.isDeletion == true)
      return pause(burst.group, event) <= limit && (mayRepeat || !burst.targets.contains(target))
        && !isOtherRelease
    }
    let command = event.evidence != nil && event.program.isEmpty ? event.verb : event.program
    var burst =
      candidates.burst.take().flatMap { continues($0) ? $0 : nil }
      ?? Burst(group: newGroup(command))
    burst.targets.insert(target)
    burst.releaseID = burst.releaseID ?? releaseID
    burst.isPreparation = burst.isPreparation && isPreparation
    burst.isHookCleanup = burst.isHookCleanup && event.isDeletion && change.helm == nil
    candidates.burst = burst
    return burst.group
  }

  /// In a recording, writes from a gap have no time of their own, and those without an author have
  /// only their namespace in common.
  private static func mayShareBurst(_ last: LoggedEvent, _ next: LoggedEvent) -> Bool {
    guard let evidence = next.evidence else { return true }
    guard evidence.sighting == .watched, last.evidence?.sighting == .watched else { return false }
    return evidence.isAudited || evidence.basis != .unknown
      || last.isDeletion == next.isDeletion
        && ObjectReference(key: last.key)?.namespace == ObjectReference(key: next.key)?.namespace
  }

  /// Whether Helm makes such a write before the pending record: for `--create-namespace`, the
  /// chart's `crds` directory, `--history-max` or `--replace`.
  private static func isPreparation(_ change: Change) -> Bool {
    let event = change.event
    if let marker = change.helm {
      return marker.record.map { event.kind == .delete || $0.status == "superseded" } ?? false
    }
    return !event.isDeletion
      && ["namespaces", "customresourcedefinitions.apiextensions.k8s.io"].contains(
        event.key.resourceName)
  }

  private mutating func newGroup(_ command: String) -> Int {
    groups.append(Group(command: command))
    return groups.count - 1
  }

  /// The milliseconds between a group's last write and `event`. The servers' clocks may differ.
  private func pause(_ group: Int, _ event: LoggedEvent) -> UInt64 {
    let last = groups[group].changes.last?.event.timeMilliseconds ?? event.timeMilliseconds
    return max(last, event.timeMilliseconds) - min(last, event.timeMilliseconds)
  }
}
