import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// A Kustomization or HelmRelease reports the revision that it attempts before it writes, and the
/// applied one afterwards.
struct Flux: Owner {
  private static let kinds: [(kind: String, component: String)] = [
    ("HelmRelease", "helm"), ("Kustomization", "kustomize"),
  ]
  /// The time within which an edit of a source or of values is taken to have led to a write.
  private static let settingMinutes: UInt64 = 60

  func claim(_ write: Change, _ marks: ObjectMarks) -> Claim? {
    let claims = Self.kinds.compactMap { kind, component -> Claim? in
      let group = "\(component).toolkit.fluxcd.io"
      guard let name = marks.label(group + "/name"),
        let namespace = marks.label(group + "/namespace")
      else { return nil }
      return Claim(
        owner: OwnerName(
          tool: "Flux", kind: kind, namespace: namespace, name: name,
          resource: "\(kind.lowercased())s.\(group)"),
        isAuthor: write.event.isWritten(by: "\(component)-controller"))
    }
    return claims.first { $0.isAuthor == true } ?? claims.first
  }

  func revision(of owner: OwnerName, at write: Change, in history: OwnerHistory) async throws
    -> OwnerRevision?
  {
    let moment = write.event.revision
    guard let object = try await history.object(owner.key, at: moment).map(Reconciled.init) else {
      return nil
    }
    var revision = OwnerRevision(owner: owner)
    guard write.event.evidence?.sighting != .relisted else { return revision }
    let (from, to) = (Self.parse(object.applied), Self.parse(object.attempted))
    (revision.from, revision.to) = (from.id, to.id)
    revision.isActive = object.isApplying || object.json.meta.isBeingDeleted
    revision.repository = try await history.object(object.source, at: moment).flatMap {
      GitSource.disclosed(url: Reconciled($0).url)
    }
    // A Kustomization's first sync and its new commits need no edit to explain them.
    if object.json.meta.isBeingDeleted || object.isEdited && (object.isRelease || from.id == to.id)
    {
      revision.edit = try await history.lastEdit(of: [owner.key], before: write)
    } else if from.id == to.id {
      revision.edit = try await history.lastEdit(
        of: object.settings, before: write, withinMinutes: Self.settingMinutes)
    } else if from.id != nil {
      for field in ["spec.ref", "spec.url"] where revision.edit == nil {
        revision.edit = try await history.lastEdit(
          of: [object.source], field: field, before: write, withinMinutes: Self.settingMinutes)
      }
      if revision.edit == nil,
        let edit = try await history.lastEdit(
          of: object.settings, before: write, withinMinutes: Self.settingMinutes)?.event,
        try await history.object(owner.key, at: edit.revision).map(Reconciled.init)?.progress
          == object.progress
      {
        revision.rival =
          "The same sync applied edit \(edit.revision) of \(edit.objectName), which may be the cause instead."
      }
    }
    // An edit that an earlier reconciliation has applied explains nothing.
    if let edit = revision.edit?.event, !edit.isDeletion,
      let then = try await history.object(owner.key, at: edit.revision).map(Reconciled.init),
      then.progress != object.progress
    {
      revision.edit = nil
    }
    if from.id != to.id || revision.edit != nil {
      revision.run = "\(object.applied) \(object.attempted) \(revision.edit?.event.revision ?? 0)"
    }
    return revision
  }

  func lastAgreement(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> String?
  {
    try await history.object(owner.key, at: revision).map(Reconciled.init)?.progress
  }

  func healing(
    of write: Change, by revision: OwnerRevision, restored: Set<Key>, in history: OwnerHistory
  ) async throws -> Healing? {
    let owner = revision.owner
    guard try await !history.isDeleted(owner.key) else { return nil }
    let object = try await history.object(owner.key, at: .max).map(Reconciled.init)
    // A Kustomization above it removes the fields of kubectl's own field managers.
    func suspend(_ value: String) -> String {
      owner.kubectl(
        on: history.cluster, "patch", "--field-manager=flux", "--type=merge",
        #"--patch={"spec":{"suspend":\#(value)}}"#)
    }
    var healing = Healing(
      owner: owner, effect: "puts it back at its next reconciliation", pause: suspend("true"),
      resume: suspend("null"))
    if object?.isSuspended == true {
      (healing.effect, healing.pause) = ("is suspended, and puts it back once it is resumed", nil)
    } else if object?.correctsDrift == false {
      healing.effect = "puts it back with its next upgrade, or sooner if its release record changes"
    }
    return healing
  }

  func undo(_ revision: OwnerRevision, at write: Change, in history: OwnerHistory) async throws
    -> UndoProposal?
  {
    let (owner, moment) = (revision.owner, write.event.revision)
    guard let object = try await history.object(owner.key, at: moment).map(Reconciled.init),
      object.sourceKind == "GitRepository"
    else { return UndoProposal(withoutCommits: revision) }
    let repository = revision.repository ?? "the source of \(owner)"
    guard !object.isRelease else {
      return UndoProposal(notes: [
        "Correct the chart in \(repository). Flux builds it from Git, so no version can be pinned."
      ])
    }
    let (applied, attempted) = (Self.parse(object.applied), Self.parse(object.attempted))
    guard var source = GitSource(from: revision.from, to: revision.to, paths: [object.path]),
      applied.id == nil || applied.reference == attempted.reference,
      try await history.object(object.source, at: moment).map(Reconciled.init)?.isPinned != true
    else { return UndoProposal(withoutCommits: revision) }
    if let from = source.from, object.hasSucceeded(with: object.attempted) {
      return UndoProposal(notes: [
        "The source went back to an earlier revision, as after a force push. Return it to \(from)."
      ])
    }
    let branch = attempted.reference.prefix { $0 != "@" }.trimmingPrefix("refs/heads/")
    source.repository = revision.repository
    source.branch = String(branch.hasSuffix("/") ? branch.dropLast() : branch)
    let present = try await history.object(owner.key, at: .max).map(Reconciled.init) ?? object
    return UndoProposal(
      method: .commit(source), notes: present.isSuspended ? ["Then resume \(owner)."] : [],
      prunes: present.prunes, retentionMarks: ["kustomize.toolkit.fluxcd.io/prune": "disabled"])
  }

  /// Reads `[REFERENCE@]sha1:COMMIT`, or the earlier `REFERENCE/COMMIT`. Other text is its own ID.
  private static func parse(_ revision: String) -> (reference: Substring, id: String?) {
    let (commit, reference) = (String(revision.suffix(40)), revision.dropLast(40))
    guard GitSource.isCommit(commit), reference.hasSuffix("sha1:") || reference.hasSuffix("/")
    else {
      return ("", revision.isEmpty ? nil : revision)
    }
    return (reference, commit)
  }
}

/// A Kustomization, a HelmRelease or one of their sources.
private struct Reconciled: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var isRelease: Bool { text("kind") == "HelmRelease" }
  var url: String { text("spec", "url") }
  var path: String { text("spec", "path") }
  var prunes: Bool { json.at("spec", "prune") == true }
  var isSuspended: Bool { json.at("spec", "suspend") == true }
  var correctsDrift: Bool { !isRelease || text("spec", "driftDetection", "mode") == "enabled" }
  var isEdited: Bool { json.at("status", "observedGeneration")?.intValue != json.meta.generation }
  var attempted: String { text("status", "lastAttemptedRevision") }
  var applied: String {
    lastRelease?["chartVersion"]?.stringValue ?? text("status", "lastAppliedRevision")
  }
  /// Changes with each revision or release that it has applied.
  var progress: String { "\(applied) \(lastRelease?["version"]?.intValue ?? 0)" }
  var isApplying: Bool {
    guard let condition = CoreV1.Pod(json).condition("Reconciling") else { return false }
    return condition.status == "True" && condition.reason == "Progressing"
      && !condition.message.hasPrefix("Running health checks")
  }
  /// Whether a source follows a tag or a commit, which a new commit does not move.
  var isPinned: Bool {
    ["commit", "semver", "tag"].contains { !text("spec", "ref", $0).isEmpty }
      || text("spec", "ref", "name").hasPrefix("refs/tags/")
  }
  var sourceKind: String { sourceReference.kind }
  var source: Key {
    let (kind, namespace) = (sourceKind.lowercased(), sourceReference.namespace)
    let plural = kind.hasSuffix("y") ? kind.dropLast() + "ies" : kind + "s"
    return Key(
      "\(plural).source.toolkit.fluxcd.io/\(namespace.isEmpty ? json.meta.namespace : namespace)/\(sourceReference.name)"
    )
  }
  /// The ConfigMaps and Secrets with its values or variables.
  var settings: [Key] {
    (list("spec", "valuesFrom") + list("spec", "postBuild", "substituteFrom")).map(
      CoreV1.ObjectReference.init
    )
    .map { Key("\($0.kind.lowercased())s/\(json.meta.namespace)/\($0.name)") }
  }

  func hasSucceeded(with revision: String) -> Bool {
    list("status", "history").map(Reconciled.init).contains {
      $0.text("metadata", "revision") == revision
        && $0.text("lastReconciledStatus") == "ReconciliationSucceeded"
    }
  }

  private var lastRelease: JSONValue? { isRelease ? list("status", "history").first : nil }
  private var sourceReference: CoreV1.ObjectReference {
    .init(
      json.at("spec", "sourceRef") ?? json.at("spec", "chartRef") ?? json.at(
        "spec", "chart", "spec", "sourceRef") ?? .null)
  }
}
