import KubernetesCore

/// One version of a local file, and the progress of applying it.
struct ManifestEntry {
  private struct ObjectState {
    var applied: ManifestApplier.Applied?
    var backoff: RepairBackoff = RepairBackoff()
    var otherManager: String?
  }

  /// The result of one pass over the file.
  struct Report {
    var changed: Int = 0
    var deleted: [ManifestKey] = []
    var kept: [String] = []
    var errors: [String] = []
    var warnings: [ManifestNotices.Reason: String] = [:]

    mutating func add(_ error: any Error, about subject: some CustomStringConvertible) {
      errors.append("\(subject): \((error as? APIStatus)?.message ?? "\(error)")")
    }
  }

  let file: ManifestFile
  /// The scan that first saw this version.
  let firstScan: Int
  let readError: ManifestError?
  let digest: String
  /// The objects to apply. Of two with the same key, the later one counts.
  let manifests: [Manifest]
  let hooks: [ManifestKey]
  /// The parts of the file that have no effect.
  private let ignored: [String]
  var notices: ManifestNotices = ManifestNotices()
  /// Whether the next scan must process the file.
  var isPending: Bool = true
  private var states: [ManifestKey: ObjectState] = [:]

  var quotedName: String { GoFormat.quoted(file.name) }
  /// Whether the file says what the cluster should have. An empty one may be half written.
  var hasObjects: Bool { !manifests.isEmpty || !hooks.isEmpty }

  init(_ file: ManifestFile, content: Result<ManifestFile.Content, ManifestError>, scan: Int) {
    self.file = file
    firstScan = scan
    readError = if case .failure(let error) = content { error } else { nil }
    let content = try? content.get()
    digest = content?.digest ?? ""
    let all = content?.manifests ?? []
    var seen: Set<ManifestKey> = []
    var replaced: [String] = []
    manifests = all.reversed().filter { manifest in
      guard !ManifestRules.isHook(manifest) else { return false }
      if seen.insert(manifest.key).inserted { return true }
      replaced.append("a later document replaces \(manifest.key); keep only one")
      return false
    }.reversed()
    ignored = (content?.warnings ?? []) + replaced
    hooks = all.filter(ManifestRules.isHook).map(\.key)
  }

  /// Applies the objects that no other file owns.
  mutating func apply(
    with applier: inout ManifestApplier, owners: [ManifestKey: String], scan: Int,
    report: inout Report
  ) async {
    var superseded: [String] = []
    var contested: [String] = []
    for manifest in manifests where !Task.isCancelled {
      let key = manifest.key
      if let owner = owners[key], owner > file.name {
        superseded.append("\(key) (\(GoFormat.quoted(owner)))")
        states[key] = nil
        continue
      }
      var state = states[key] ?? ObjectState()
      do {
        if state.backoff.isDue(at: scan) {
          let outcome = try await applier.apply(manifest, from: file.name, previous: state.applied)
          if outcome.didChange { report.changed += 1 }
          if outcome.didChange, state.applied != nil {
            state.backoff.didRepair(at: scan)
            state.otherManager = outcome.otherManager
          }
          state.applied = outcome.applied
        }
      } catch {
        report.add(error, about: manifest)
      }
      states[key] = state
      if state.backoff.isContested(at: scan) {
        contested.append(
          "\(key)" + (state.otherManager.map { " (by \(GoFormat.quoted($0)))" } ?? ""))
      }
    }
    if !superseded.isEmpty {
      report.warnings[.superseded] =
        "Later files hold objects of \(quotedName): \(ManifestNotices.list(superseded)); keep each "
        + "object in one file"
    }
    if !contested.isEmpty {
      report.warnings[.conflict] =
        "Objects of \(quotedName) keep being changed or deleted, and are restored less often: "
        + "\(ManifestNotices.list(contested)); remove the fields that a controller or webhook sets "
        + "from the file"
    }
    if !ignored.isEmpty {
      report.warnings[.textIgnored] = "In \(quotedName): \(ManifestNotices.list(ignored))"
    }
    if !hooks.isEmpty {
      report.warnings[.hookSkipped] =
        "Skipped the Helm hooks of \(quotedName): \(ManifestNotices.list(hooks)); use helm install "
        + "if the chart needs them, or else helm template --no-hooks"
    }
  }

  /// Forgets the earlier applies, while another server's copy counts.
  mutating func yield() { states = [:] }
}
