import Keyspace
import KubernetesCore
import LogHistory
import UserText

/// The labels of the release records give each revision and its status, so no Secret value is read.
struct Helm: Owner {
  private typealias Record = (write: LoggedEvent, version: Int, status: String)

  /// The commands, by the status that they give the release record while they run.
  fileprivate static let actions: [String: String] = [
    "pending-install": "install", "pending-upgrade": "upgrade", "pending-rollback": "rollback",
    "uninstalling": "uninstall",
  ]

  func claim(_ write: Change, _ marks: ObjectMarks) -> Claim? {
    guard let marker = write.helm else { return nil }
    // Any program can run Helm as a library.
    let isAuthor: Bool? =
      write.event.program == "helm" ? true : write.event.isByCommandLine ? false : nil
    return Claim(
      owner: OwnerName(
        tool: "Helm", kind: "release", namespace: marker.namespace, name: marker.release),
      isAuthor: isAuthor)
  }

  func revision(of owner: OwnerName, at write: Change, in history: OwnerHistory) async throws
    -> OwnerRevision?
  {
    let (event, records) = (
      write.event, try await records(of: owner, at: write.event.revision, in: history)
    )
    let charts = write.marks.map { $0.label("helm.sh/chart") }
    var revision = OwnerRevision(owner: owner)
    if !event.isDeletion {
      (revision.fromChart, revision.toChart) = (
        event.previousRevision == 0 ? nil : charts.last ?? nil, charts.first ?? nil
      )
    }
    guard let last = records.last, event.evidence?.sighting != .relisted else {
      return event.program == "helm" ? revision : nil
    }
    revision.isActive =
      Self.actions[last.status] != nil
      && (event.hasUnknownAuthor || last.write.writer == event.writer)
    revision.to = String(last.version)
    // Helm upgrades from the last revision that succeeded.
    let base =
      records.dropLast().last { $0.status == "deployed" }
      ?? records.dropLast().last { $0.status == "superseded" }
    if last.status != "uninstalling" { revision.from = base.map { String($0.version) } }
    return revision
  }

  func lastAgreement(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> String?
  {
    try await records(of: owner, at: revision, in: history).last { $0.status == "deployed" }.map {
      String($0.version)
    }
  }

  func healing(
    of write: Change, by revision: OwnerRevision, restored: Set<Key>, in history: OwnerHistory
  ) async throws -> Healing? {
    guard write.helm?.record == nil else { return nil }
    if let version = revision.to.flatMap({ Int($0) }) {
      // With its records, Helm continues from the earlier revision.
      let kept = try await records(of: revision.owner, at: .max, in: history).filter {
        !restored.contains($0.write.key)
      }
      guard kept.contains(where: { $0.version >= version }) else { return nil }
    }
    return Healing(
      owner: revision.owner,
      effect:
        "still has the change, and puts it back with its next upgrade, also with --reuse-values")
  }

  func correction(of write: Change, by owner: OwnerName, in history: OwnerHistory) async throws
    -> Healing?
  {
    // A program that runs Helm as a library writes the release's objects while its record is pending.
    guard write.helm?.record == nil,
      try await revision(of: owner, at: write, in: history)?.isActive != true
    else { return nil }
    return Healing(owner: owner, effect: "may put it back with its next upgrade")
  }

  func undo(_ revision: OwnerRevision, at write: Change, in history: OwnerHistory) async throws
    -> UndoProposal?
  {
    let owner = revision.owner
    guard let version = revision.to.flatMap({ Int($0) }) else {
      return UndoProposal(notes: [
        "Upgrade \(owner) with the old value. Its revisions are not in the history that you may read."
      ])
    }
    // An installation or an uninstall has no revision to return to.
    guard let target = revision.from.flatMap({ Int($0) }) else { return nil }
    let records = try await records(of: owner, at: .max, in: history)
    guard let last = records.last, let record = records.first(where: { $0.version == target }),
      let next = records.first(where: { $0.version > target })
    else {
      return UndoProposal(notes: [
        "Upgrade \(owner) with the chart and values of revision \(target), which Helm no longer keeps."
      ])
    }
    var undo = UndoProposal(
      alternative: "Upgrade \(owner) with the old value instead.",
      force: .init(manager: "helm", flag: "--force-conflicts"),
      retentionMarks: ["helm.sh/resource-policy": "keep"])
    guard let moment = try await deployment(of: record, before: next, in: history) else {
      return UndoProposal(notes: [
        "Upgrade \(owner) with the old value. The objects of revision \(target) are no longer in the history."
      ])
    }
    let driver = last.write.key.resourceName == "configmaps" ? "HELM_DRIVER=configmap " : ""
    undo.method = .rollback(
      command: "\(driver)helm rollback \(ShellWord.quoted(owner.name)) \(target) --namespace "
        + ShellWord.quoted(owner.namespace) + history.cluster.helmFlags + " --no-hooks", to: moment)
    if last.version > version {
      undo.commandNotes.append(
        "This also undoes the later revisions, up to \(last.version). To keep them, upgrade with the old value instead."
      )
    }
    // Helm deletes a hook's earlier object, which can be a claim or a namespace.
    undo.commandNotes.append("--no-hooks skips any rollback hooks, which a copy cannot rehearse.")
    if Self.actions[last.status] != nil {
      undo.notes.append("Revision \(last.version) is \(last.status); stop that run first.")
    }
    return undo
  }

  func runs(among writes: [Change]) -> [OwnerRun] {
    var runs = HelmRuns()
    // A revert or kubectl may write a record too.
    for write in writes where write.event.program == "helm" || !write.event.isByCommandLine {
      runs.add(write)
    }
    return runs.all
  }

  /// Returns the first retained revision of the log at which the objects were those of a record;
  /// nil if the next record is older.
  private func deployment(of record: Record, before next: Record, in history: OwnerHistory)
    async throws -> Revision?
  {
    let oldest = try await history.source.moment(.latest).retained.lowerBound
    guard oldest < next.write.createRevision else { return nil }
    guard oldest < record.write.createRevision else { return oldest }
    let writes = try await history.firstWrites(
      to: record.write.key, from: record.write.createRevision)
    let deployed = writes.first { $0.object?.meta.label("status") == "deployed" }
    return min(deployed?.revision ?? .max, next.write.createRevision - 1)
  }

  /// Returns the records in the order of their versions.
  private func records(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> [Record]
  {
    // The name becomes an argument of a command.
    guard !owner.name.hasPrefix("-") else { return [] }
    for resource in ["secrets", "configmaps"] {
      let prefix = Key("\(resource)/\(owner.namespace)/\(HelmMarker.recordPrefix)\(owner.name).v")
      let found = try await history.objects(below: prefix, in: owner.namespace, at: revision)
        .compactMap { write, value -> Record? in
          guard let marker = HelmMarker(key: write.key, object: value), marker.release == owner.name
          else { return nil }
          return marker.record.map { (write, $0.version, $0.status) }
        }
      if !found.isEmpty { return found.sorted { $0.version < $1.version } }
    }
    return []
  }
}

/// A run lasts from the pending release record to the deployed or failed one. Annotations assign
/// objects to the runs of releases that are upgraded at the same time. Pure.
private struct HelmRuns {
  private struct Run {
    var index: Int
    var namespace: String
    var version: Int
    var isUninstall: Bool
    /// The last write of the release record, which Helm repeats before each hook.
    var record: LoggedEvent
    var last: LoggedEvent
    var isOpen: Bool = true
  }

  /// Helm waits this long for CRDs to be established before it writes the release record.
  private static let preparationPauseMilliseconds: UInt64 = 60_000

  private(set) var all: [OwnerRun] = []
  /// By release.
  private var current: [String: Run] = [:]
  /// Each writer's last writes, if Helm makes such before a record.
  private var preludes: [Writer: [Change]] = [:]

  mutating func add(_ write: Change) {
    let event = write.event
    current = current.filter { _, run in
      run.last.pause(until: event)
        <= (run.isOpen ? ChangeGrouper.horizonMilliseconds : ChangeGrouper.burstPauseMilliseconds)
    }
    if let release = placeRecord(write) ?? release(ofObject: write), let run = current[release] {
      all[run.index].revisions.append(event.revision)
      current[release]?.last = event
    } else if Self.isPreparation(write) || Self.isHookCleanup(write) {
      preludes[event.writer, default: []].append(write)
    } else {
      preludes[event.writer] = nil
    }
  }

  /// Starts, continues or ends a run; nil if the write is not a run's release record.
  private mutating func placeRecord(_ write: Change) -> String? {
    guard let marker = write.helm, let record = marker.record else { return nil }
    let event = write.event
    var own = current[marker.releaseID].flatMap { $0.record.writer == event.writer ? $0 : nil }
    if event.kind == .put, let action = Helm.actions[record.status] {
      let isUninstall = action == "uninstall"
      let continues = own.map {
        $0.isOpen && $0.version == record.version && $0.isUninstall == isUninstall
          && event.previousRevision > 0
      }
      if continues != true {
        own = Run(
          index: all.count, namespace: marker.namespace, version: record.version,
          isUninstall: isUninstall, record: event, last: event)
        let prelude = takePrelude(of: write, isUninstall: isUninstall)
        all.append(OwnerRun(command: "helm \(action) \(marker.release)", revisions: prelude))
      }
    }
    // Outside an uninstall, a deletion prunes the history before the next run.
    guard var run = own,
      run.isUninstall || event.kind == .put && (run.isOpen || record.status == "superseded")
    else { return nil }
    run.record = event
    if record.version == run.version, run.isOpen {
      run.isOpen = event.kind == .put && Helm.actions[record.status] != nil
      all[run.index].status = event.kind == .put ? record.status : "uninstalled"
    }
    current[marker.releaseID] = run
    return marker.releaseID
  }

  private mutating func takePrelude(of record: Change, isUninstall: Bool) -> [Revision] {
    var (taken, next): ([Revision], LoggedEvent) = ([], record.event)
    let writer = record.event.writer
    let limit =
      isUninstall ? ChangeGrouper.burstPauseMilliseconds : Self.preparationPauseMilliseconds
    while let write = preludes[writer]?.last, write.event.pause(until: next) <= limit,
      isUninstall ? Self.isHookCleanup(write) : Self.isPreparation(write),
      write.helm == nil || write.helm?.releaseID == record.helm?.releaseID
    {
      preludes[writer]?.removeLast()
      next = write.event
      taken.append(next.revision)
    }
    return taken
  }

  /// Returns the release whose run wrote an object other than a release record.
  private func release(ofObject write: Change) -> String? {
    let event = write.event
    if let marker = write.helm {
      guard marker.record == nil, let run = current[marker.releaseID],
        event.hasUnknownAuthor || run.record.writer == event.writer
      else { return nil }
      // --cleanup-on-fail deletes objects after the run has failed.
      return run.isOpen || event.isDeletion && all[run.index].status == "failed"
        ? marker.releaseID : nil
    }
    guard !Self.isPreparation(write) else { return nil }
    let isHook = event.hasUnknownAuthor && write.marks.first?.annotation("helm.sh/hook") != nil
    func rank(_ run: Run) -> (Int, Revision) {
      (event.key.belongs(to: run.namespace) ? 1 : 0, run.record.revision)
    }
    return current.filter { _, run in
      run.isOpen
        && (run.record.writer == event.writer || isHook && event.key.belongs(to: run.namespace))
    }.max { rank($0.value) < rank($1.value) }?.key
  }

  /// Whether Helm makes such a write before the pending record: for `--create-namespace`, the
  /// chart's `crds` directory, `--history-max` or `--replace`.
  private static func isPreparation(_ write: Change) -> Bool {
    let event = write.event
    if let marker = write.helm {
      return marker.record.map { event.kind == .delete || $0.status == "superseded" } ?? false
    }
    return !event.isDeletion
      && ["namespaces", "customresourcedefinitions.apiextensions.k8s.io"].contains(
        event.key.resourceName)
  }

  /// Whether the write deletes an unmarked object, as Helm does before a pre-delete hook.
  private static func isHookCleanup(_ write: Change) -> Bool {
    write.event.isDeletion && write.helm == nil
  }
}
