import APIServer
import ChildProcesses
import ClusterConfiguration
import KubernetesClient
import KubernetesCore
import Logging

/// Applies the files in a server's manifests directory and keeps them applied.
struct ManifestDeployer {
  /// Returns the IDs of the cluster's servers; nil if they are unknown at the moment.
  typealias Members = @Sendable () async -> [UInt64]?

  static let user: UserInfo = UserInfo(
    name: "system:taffrail:manifests", groups: ["system:masters", "system:authenticated"])
  private static let scanInterval: Duration = .seconds(2)
  /// Unchanged files are compared with the cluster at every so many scans.
  static let scansPerResync: Int = 5
  /// A file must be unchanged for so many scans before the objects that it dropped are deleted.
  private static let scansBeforePruning: Int = 5
  /// A lasting error is reported again at every so many scans, before its Event expires.
  private static let scansPerReminder: Int = 300

  private let directory: String
  private let client: any KubernetesClient
  private let memberID: UInt64
  private let members: Members
  private let report: @Sendable (RecordedEvent) -> Void
  private var entries: [String: ManifestEntry] = [:]
  /// Whether a record may still have a copy of this server.
  private var hasRecords: Bool = true
  private var notices: ManifestNotices = ManifestNotices()
  private var scans: Int = 0

  private var isResync: Bool { scans.isMultiple(of: Self.scansPerResync) }
  private var reminds: Bool { scans.isMultiple(of: Self.scansPerReminder) }

  init(
    directory: String, client: any KubernetesClient, memberID: UInt64, members: @escaping Members,
    report: @escaping @Sendable (RecordedEvent) -> Void
  ) {
    self.directory = directory
    self.client = client
    self.memberID = memberID
    self.members = members
    self.report = report
  }

  /// Runs until cancelled.
  static func run(
    home: TaffrailHome, api: APIServer, server: String, memberID: UInt64,
    members: @escaping Members, logger: Logger
  ) async {
    let name = ManifestApplier.fieldManager
    let client = InProcessClient(api: api, user: user, agent: name, logger: logger)
    let recorder = EventRecorder(client: client, component: name, host: server)
    async let recording: Void = recorder.run()
    var deployer = ManifestDeployer(
      directory: home.manifestsDirectory, client: client, memberID: memberID, members: members
    ) {
      if $0.kind == .warning { logger.warning("\($0.message)") }
      recorder.record(about: $0.about, $0.kind, reason: $0.reason, message: $0.message)
    }
    repeat { await deployer.scan() } while await Tick.next(scanInterval)
    await recording
  }

  /// Processes the files that changed, have a new warning, or are due.
  mutating func scan() async {
    defer { scans += 1 }
    var warnings: [ManifestNotices.Reason: String] = [:]
    do {
      let previous = Set(entries.keys)
      try await load()
      try await process(previous: previous)
    } catch {
      // Without files, a store that is unavailable is no news about manifests.
      if error is ManifestError || !entries.isEmpty {
        let cause = (error as? APIStatus)?.message ?? "\(error)"
        warnings[.failed] = "Cannot apply the manifests: \(cause)"
      }
    }
    guard !Task.isCancelled else { return }
    for (reason, message) in notices.update(warnings, reminds: reminds) {
      record("manifests", .warning, reason.rawValue, message)
    }
  }

  private mutating func load() async throws {
    let files = try await OwnThread.value { [directory] () throws(ManifestError) in
      try ManifestFile.list(in: directory)
    }
    var next: [String: ManifestEntry] = [:]
    for file in files {
      try Task.checkCancellation()
      if var known = entries[file.name], known.file == file {
        if isResync || scans == known.firstScan + Self.scansBeforePruning { known.isPending = true }
        next[file.name] = known
        continue
      }
      let content: Result<ManifestFile.Content, ManifestError>
      do throws(ManifestError) {
        content = .success(
          try await OwnThread.value { [directory] () throws(ManifestError) in
            try file.read(in: directory)
          })
      } catch {
        content = .failure(error)
      }
      next[file.name] = ManifestEntry(file, content: content, scan: scans)
    }
    entries = next
  }

  /// - Parameter previous: The files of the last scan.
  private mutating func process(previous: Set<String>) async throws {
    let due = entries.filter(\.value.isPending).keys.sorted()
    guard !due.isEmpty || isResync && hasRecords, let members = await members() else { return }
    var ledger = try await ManifestLedger(client: client, members: Set(members + [memberID]))
    await withdrawCopies(from: &ledger, previous: previous)
    // All records come first, so that an object that moves between files has one owner.
    var reports: [String: ManifestEntry.Report] = [:]
    for name in due { reports[name] = await announce(name, in: &ledger) }
    let owners = ManifestRecord.owners(among: ledger.records.values)
    var applier = ManifestApplier(client: client)
    var pruner: ManifestPruner?
    for name in due {
      guard var entry = entries[name], var result = reports[name] else { continue }
      await WriteContext.with(Self.cause(name)) {
        guard entry.hasObjects, let record = ledger.records[name] else { return }
        guard record.digest == entry.digest else {
          entry.yield()
          result.warnings[.superseded] =
            "Server \(memberID) does not apply its copy of \(entry.quotedName), which differs from "
            + "that of server \(ManifestNotices.list(record.holders)); copy that file here, or "
            + "edit this one to make it count"
          return
        }
        await entry.apply(with: &applier, owners: owners, scan: scans, report: &result)
        await prune(entry, in: &ledger, with: &pruner, report: &result)
      }
      try Task.checkCancellation()
      publish(result, of: &entry)
      entries[name] = entry
    }
  }

  /// Takes this server's copies of deleted files out of their records. Their objects stay.
  private mutating func withdrawCopies(from ledger: inout ManifestLedger, previous: Set<String>)
    async
  {
    let deleted = ledger.records.filter {
      $0.value.copies[memberID] != nil && entries[$0.key] == nil
    }
    hasRecords = !entries.isEmpty || !deleted.isEmpty
    for name in deleted.keys {
      ledger.records[name]?.copies[memberID] = nil
      // An editor may replace a file in two steps. The next resync repeats a write that fails.
      guard isResync, scans > 0, !previous.contains(name) else { continue }
      await WriteContext.with(Self.cause(name)) { _ = try? await ledger.save(name) }
    }
  }

  /// Enters this server's copy of a file into its record.
  ///
  /// - Returns: Nil if another server wrote the record first; the next scan tries again.
  private func announce(_ name: String, in ledger: inout ManifestLedger) async
    -> ManifestEntry.Report?
  {
    guard let entry = entries[name] else { return nil }
    var result = ManifestEntry.Report()
    guard entry.hasObjects else {
      if let error = entry.readError {
        result.errors = [error.description]
      } else if let record = ledger.records[name], !record.objects.isEmpty {
        result.warnings[.objectKept] = Self.keptMessage(
          record.objects, of: entry, "the file is empty; delete it, and use kubectl delete")
      }
      return result
    }
    ledger.records[name, default: ManifestRecord(file: name)]
      .observe(entry.digest, objects: entry.manifests.map(\.key), on: memberID)
    do {
      try await WriteContext.with(Self.cause(name)) { try await ledger.save(name) }
    } catch let status as APIStatus where [404, 409].contains(status.code) {
      return nil
    } catch {
      // The objects are applied regardless: one of them may be the webhook that is missing.
      result.add(error, about: "its record in kube-system")
    }
    return result
  }

  private func prune(
    _ entry: ManifestEntry, in ledger: inout ManifestLedger, with pruner: inout ManifestPruner?,
    report result: inout ManifestEntry.Report
  ) async {
    let name = entry.file.name
    guard let record = ledger.records[name], !record.dropped.isEmpty, !Task.isCancelled,
      scans >= entry.firstScan + Self.scansBeforePruning
    else { return }
    if let obstacle = obstacle(toPruning: record, hasErrors: !result.errors.isEmpty) {
      result.warnings[.objectKept] = Self.keptMessage(record.dropped, of: entry, obstacle)
      return
    }
    var active =
      pruner
      ?? ManifestPruner(
        client: client,
        listed: ledger.records.values.filter { !$0.holders.isEmpty }.flatMap(\.objects)
          + entries.values.flatMap { $0.manifests.map(\.key) + $0.hooks })
    var remaining: [ManifestKey] = []
    for key in record.dropped {
      do {
        switch try await active.prune(key, from: name) {
        case .deleted: result.deleted.append(key)
        case .kept(let reason): result.kept.append("\(key) (\(reason))")
        case .unaffected: break
        }
      } catch {
        remaining.append(key)
        result.add(error, about: "deleting \(key)")
      }
    }
    pruner = active
    ledger.records[name]?.dropped = remaining
    // If this fails, the next resync finds the objects gone.
    try? await ledger.save(name)
  }

  private func obstacle(toPruning record: ManifestRecord, hasErrors: Bool) -> String? {
    if hasErrors { return "the file has errors; correct them" }
    if !record.dissenters.isEmpty {
      return "server \(ManifestNotices.list(record.dissenters)) has another copy; update it"
    }
    return entries.values.filter { $0.readError != nil }.map(\.quotedName).min().map {
      "they may have moved to \($0), which cannot be read; correct it"
    }
  }

  private static func keptMessage(_ keys: [ManifestKey], of entry: ManifestEntry, _ cause: String)
    -> String
  {
    "\(entry.quotedName) no longer has \(ManifestNotices.list(keys)). Nothing is deleted: \(cause)"
  }

  private static func cause(_ file: String) -> WriteCause {
    WriteCause(reason: "manifest \(GoFormat.quoted(file))")
  }

  private func publish(_ result: ManifestEntry.Report, of entry: inout ManifestEntry) {
    let (name, quoted) = (entry.file.name, entry.quotedName)
    if result.changed > 0 {
      record(name, .normal, "AppliedManifest", "Applied \(result.changed) object(s) of \(quoted)")
    }
    if !result.deleted.isEmpty {
      let names = ManifestNotices.list(result.deleted)
      record(name, .normal, "PrunedManifest", "Deleted \(names), which \(quoted) no longer has")
    }
    if !result.kept.isEmpty {
      record(
        name, .warning, ManifestNotices.Reason.objectKept.rawValue,
        "Kept \(ManifestNotices.list(result.kept)), which \(quoted) no longer has; use kubectl "
          + "delete if that is intended")
    }
    var warnings = result.warnings
    warnings[.failed] = result.errors.first.map {
      "Cannot apply \(quoted)" + (result.errors.count > 1 ? " (\(result.errors.count) errors)" : "")
        + ": \($0)"
    }
    for (reason, message) in entry.notices.update(warnings, reminds: reminds) {
      record(name, .warning, reason.rawValue, message)
    }
    entry.isPending = entry.notices.isUnconfirmed
  }

  private func record(
    _ file: String, _ kind: RecordedEvent.Kind, _ reason: String, _ message: String
  ) {
    // An Event's name begins with that of its object, so this must be a valid name.
    let words = file.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
    let about = ObjectReference(
      apiVersion: "taffrail.dev/v1", kind: "Manifest", namespace: "kube-system",
      name: words.joined(separator: "-").suffix(200).drop { $0 == "-" }.description, uid: "")
    report(RecordedEvent(about: about, kind: kind, reason: reason, message: message))
  }
}
