import APIServer
import ChildProcesses
import ClusterConfiguration
import KubernetesClient
import KubernetesCore
import Logging

/// Applies the files in a server's manifests directory and keeps them applied. It never deletes.
struct ManifestDeployer {
  static let user: UserInfo = UserInfo(
    name: "system:taffrail:manifests", groups: ["system:masters", "system:authenticated"])
  private static let scanInterval: Duration = .seconds(2)
  /// Unchanged files are compared with the cluster at every so many scans.
  static let scansPerResync: Int = 5
  /// A lasting error is reported again at every so many scans, before its Event expires.
  private static let scansPerReminder: Int = 300

  private struct Entry {
    var file: ManifestFile
    var manifests: Result<[Manifest], ManifestError>
    /// The indexes of the objects that this version of the file has yet to claim. A file that
    /// changes while the server runs is the user's latest word, whatever its modification time.
    var claims: Set<Int>
    /// The resource version after the last apply, by index.
    var appliedVersions: [Int: String] = [:]
    /// The number of consecutive attempts that failed.
    var failures: Int = 0
    var reportedError: String?
    var reportedStamp: String?
  }

  private let directory: String
  private let client: any KubernetesClient
  private let report: @Sendable (RecordedEvent) -> Void
  private var entries: [String: Entry] = [:]
  private var listingError: ManifestError?
  private var scans: Int = 0

  init(
    directory: String, client: any KubernetesClient,
    report: @escaping @Sendable (RecordedEvent) -> Void
  ) {
    self.directory = directory
    self.client = client
    self.report = report
  }

  /// Runs until cancelled.
  static func run(home: TaffrailHome, api: APIServer, server: String, logger: Logger) async {
    let name = ManifestApplier.fieldManager
    let client = InProcessClient(api: api, user: user, agent: name, logger: logger)
    let recorder = EventRecorder(client: client, component: name, host: server)
    async let recording: Void = recorder.run()
    var deployer = ManifestDeployer(directory: home.manifestsDirectory, client: client) {
      if $0.kind == .warning { logger.warning("\($0.message)") }
      recorder.record(about: $0.about, $0.kind, reason: $0.reason, message: $0.message)
    }
    repeat { await deployer.scan() } while (try? await Task.sleep(for: scanInterval)) != nil
    await recording
  }

  /// Applies the files that changed, failed at the last scan for the first time, or are due.
  mutating func scan() async {
    defer { scans += 1 }
    guard let files = await list() else { return }
    var applier = ManifestApplier(client: client)
    var next: [String: Entry] = [:]
    for file in files where !Task.isCancelled {
      let known = entries[file.name].flatMap { $0.file == file ? $0 : nil }
      var entry = if let known { known } else { await load(file) }
      if known == nil || entry.failures == 1 || scans.isMultiple(of: Self.scansPerResync) {
        await WriteContext.with(WriteCause(reason: "manifest \(GoFormat.quoted(file.name))")) {
          await apply(&entry, with: &applier)
        }
      }
      next[file.name] = entry
    }
    entries = next
  }

  private mutating func list() async -> [ManifestFile]? {
    do {
      let files = try await OwnThread.value { [directory] () throws(ManifestError) in
        try ManifestFile.list(in: directory)
      }
      listingError = nil
      return files
    } catch {
      if error != listingError || scans.isMultiple(of: Self.scansPerReminder) {
        record("manifests", .warning, "ApplyManifestFailed", error.description)
      }
      listingError = error
      return nil
    }
  }

  private func load(_ file: ManifestFile) async -> Entry {
    do {
      let manifests = try await OwnThread.value { [directory] () throws(ManifestError) in
        try file.read(in: directory)
      }
      return Entry(
        file: file, manifests: .success(manifests), claims: scans > 0 ? Set(manifests.indices) : [])
    } catch {
      return Entry(file: file, manifests: .failure(error), claims: [])
    }
  }

  private func apply(_ entry: inout Entry, with applier: inout ManifestApplier) async {
    var errors: [String] = []
    var changed = 0
    var newerStamp: String?
    if case .failure(let error) = entry.manifests { errors.append(error.description) }
    for (index, manifest) in ((try? entry.manifests.get()) ?? []).enumerated() {
      do {
        switch try await applier.apply(
          manifest, stamp: entry.file.stamp, takesOver: entry.claims.contains(index),
          appliedVersion: entry.appliedVersions[index])
        {
        case .applied(let version, let didChange):
          entry.appliedVersions[index] = version
          entry.claims.remove(index)
          if didChange { changed += 1 }
        case .superseded(let stamp): newerStamp = newerStamp ?? stamp
        }
      } catch {
        errors.append("\(manifest): \((error as? APIStatus)?.message ?? "\(error)")")
      }
      if Task.isCancelled { return }
    }
    let (name, quoted) = (entry.file.name, GoFormat.quoted(entry.file.name))
    if changed > 0 {
      record(name, .normal, "AppliedManifest", "Applied \(changed) object(s) of \(quoted)")
    }
    if let newerStamp, newerStamp != entry.reportedStamp {
      record(
        name, .normal, "ManifestSuperseded",
        "A newer file (\(GoFormat.quoted(newerStamp))) holds objects of \(quoted); touch this "
          + "file to make it win")
    }
    entry.reportedStamp = newerStamp
    reportErrors(errors, of: &entry)
  }

  /// A first failure is not reported: the file may be half written, or precede its namespace or CRD.
  private func reportErrors(_ errors: [String], of entry: inout Entry) {
    entry.failures = errors.isEmpty ? 0 : entry.failures + 1
    guard entry.failures > 1, let first = errors.first else {
      entry.reportedError = nil
      return
    }
    let message =
      "Cannot apply \(GoFormat.quoted(entry.file.name))"
      + (errors.count > 1 ? " (\(errors.count) errors)" : "") + ": \(first)"
    guard message != entry.reportedError || scans.isMultiple(of: Self.scansPerReminder) else {
      return
    }
    entry.reportedError = message
    record(entry.file.name, .warning, "ApplyManifestFailed", message)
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
