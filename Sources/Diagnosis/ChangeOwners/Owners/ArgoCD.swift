import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// An Application's operation is one sync, and its history has the revision before it.
struct ArgoCD: Owner {
  private static let resource: String = "applications.argoproj.io"
  private static let manager: String = "argocd-controller"
  fileprivate static let pauseAnnotation: String = "argocd.argoproj.io/skip-reconcile"

  func claim(_ write: Change, _ marks: ObjectMarks) -> Claim? {
    let isAuthor = write.event.isWritten(
      by: Self.manager, "argocd-application-controller", "argocd")
    var instance: Substring?
    if let id = marks.annotation("argocd.argoproj.io/tracking-id") {
      // APPLICATION:GROUP/KIND:NAMESPACE/NAME. A copy on another object does not count.
      let parts = id.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3, let object = ObjectReference(key: write.event.key),
        isAuthor == true
          || parts[1].hasSuffix("/" + marks.kind)
            && parts[2].hasSuffix("\(object.namespace ?? "")/\(object.name ?? "")")
      else { return nil }
      instance = parts[0]
    } else if isAuthor == true || marks.managers.contains(Self.manager) {
      instance =
        (marks.label("argocd.argoproj.io/instance") ?? marks.label("app.kubernetes.io/instance"))?[
          ...]
    }
    // NAMESPACE_NAME outside Argo CD's own namespace.
    guard let names = instance?.split(separator: "_", maxSplits: 1).map(String.init),
      let name = names.last
    else { return nil }
    return Claim(
      owner: OwnerName(
        tool: "Argo CD", kind: "Application", namespace: names.dropLast().joined(), name: name,
        resource: Self.resource), isAuthor: isAuthor)
  }

  func revision(of owner: OwnerName, at write: Change, in history: OwnerHistory) async throws
    -> OwnerRevision?
  {
    guard let (owner, application) = try await find(owner, at: write.event.revision, in: history)
    else { return nil }
    var revision = OwnerRevision(owner: owner, isActive: application.isSyncing)
    if application.json.meta.isBeingDeleted {
      (revision.isActive, revision.run) = (true, "deletion")
      revision.edit = try await history.lastEdit(of: [owner.key], before: write)
      return revision
    }
    // After a gap, a recording has the writes of several syncs in any order.
    guard application.isSyncing, write.event.evidence?.sighting != .relisted else {
      return OwnerRevision(owner: owner)
    }
    let step = try await step(of: application, owner, at: write, in: history)
    (revision.from, revision.to) = (step.from, step.to)
    revision.repository = GitSource.disclosed(url: step.source.url)
    revision.run =
      "\(application.startedAt) \(application.request.revisions) \(application.healAttempts)"
    if let before = application.history.last?.sources, !before.isEmpty,
      before != application.sources
    {
      revision.edit = try await history.lastEdit(
        of: [owner.key], field: "spec.source", before: write)
      // A new parameter and new commits can arrive in one sync. The written values tell them apart.
      if let edit = revision.edit?.event, step.from != step.to,
        before.map(\.location) == application.sources.map(\.location),
        let earlier = try await history.object(owner.key, at: edit.revision - 1).map(
          Application.init),
        !earlier.isSynced || earlier.comparison.revision(step.index) != step.to
      {
        let edited = Self.words(before.map(\.json.text)).symmetricDifference(
          Self.words(application.sources.map(\.json.text)))
        if edited.isDisjoint(with: Self.words([write.summary])) {
          (revision.edit, revision.rival) = (
            nil,
            "The same sync applied edit \(edit.revision) of \(owner), which may be the cause instead."
          )
        } else {
          revision.rival = "The same sync brought new commits, which may be the cause instead."
        }
      }
    }
    return revision
  }

  func lastAgreement(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> String?
  {
    try await history.neighbours(of: owner.key, at: revision, areLater: false).map(Application.init)
      .first(where: \.isSynced)?.comparison.revisions.joined()
  }

  func healing(
    of write: Change, by revision: OwnerRevision, restored: Set<Key>, in history: OwnerHistory
  ) async throws -> Healing? {
    guard let (owner, application) = try await find(revision.owner, at: .max, in: history) else {
      if try await history.isDeleted(revision.owner.key) { return nil }
      return Healing(
        owner: revision.owner,
        effect:
          "puts it back at its next sync, or at once if it self-heals; its settings could not be read"
      )
    }
    var healing = Healing(owner: owner, effect: "puts it back at its next sync")
    let isPaused = application.isPaused
    guard application.isAutomated || isPaused else { return healing }
    // The controller has dropped the events of the pause.
    healing.resume = owner.kubectl(
      on: history.cluster, "annotate", "--overwrite", Self.pauseAnnotation + "-",
      "argocd.argoproj.io/refresh=normal")
    guard !isPaused else {
      // The controller reads the annotation when it queues work, and not when it does that work.
      healing.effect =
        "is paused, and puts it back once it is resumed, or with a sync that was already due"
      return healing
    }
    healing.effect =
      application.selfHeals
      ? "self-heals, and puts it back at once" : "puts it back with the next commit"
    healing.pause = owner.kubectl(
      on: history.cluster, "annotate", "--overwrite", Self.pauseAnnotation + "=true")
    // An ApplicationSet removes the annotations that it does not preserve.
    guard let controller = application.json.meta.controller, controller.kind == "ApplicationSet"
    else { return healing }
    let set = OwnerName(
      kind: controller.kind, namespace: owner.namespace, name: controller.name,
      resource: "applicationsets.argoproj.io")
    guard
      let kept = try await history.object(set.key, at: .max).map(Application.init)?
        .preservedAnnotations
    else {
      healing.effect +=
        "; a pause lasts only if \(set) has its annotation in spec.preservedFields.annotations"
      return healing
    }
    if !kept.contains(.string(Self.pauseAnnotation)) {
      let patch: JSONValue = [
        "spec": ["preservedFields": ["annotations": .array(kept + [.string(Self.pauseAnnotation)])]]
      ]
      healing.pause = healing.pause.map {
        set.kubectl(on: history.cluster, "patch", "--type=merge", "--patch=" + patch.text) + " && "
          + $0
      }
    }
    return healing
  }

  func undo(_ revision: OwnerRevision, at write: Change, in history: OwnerHistory) async throws
    -> UndoProposal?
  {
    let (owner, moment) = (revision.owner, write.event.revision)
    guard revision.from != revision.to,
      let application = try await history.object(owner.key, at: moment).map(Application.init)
    else { return UndoProposal(withoutCommits: revision) }
    if let dry = application.drySource {
      return UndoProposal(notes: [
        "Correct the manifests in \(GitSource.disclosed(url: dry.url) ?? "its dry source"). The source hydrator writes the commits that \(owner) syncs, and would overwrite a revert of them."
      ])
    }
    let step = try await step(of: application, owner, at: write, in: history)
    if let from = revision.from,
      application.history.contains(where: { $0.revision(step.index) == step.to })
    {
      return UndoProposal(notes: [
        application.isAutomatic
          ? "The source went back to an earlier revision, as after a force push. Return it to \(from)."
          : "This sync went back to an earlier revision. Sync \(owner) to \(from) again."
      ])
    }
    // Commits that changed nothing for the application have no entry in its history.
    let synced = try await history.neighbours(of: owner.key, at: moment, areLater: false)
      .map(Application.init).prefix { $0.history.last == application.history.last }.filter(
        \.isSynced
      )
      .compactMap { $0.comparison.revision(step.index) }.first { $0 != step.to }
    let paths = application.sources.flatMap {
      $0.paths(in: step.source, among: application.sources)
    }
    guard !step.source.isPinned,
      var source = GitSource(from: synced ?? revision.from, to: step.to, paths: paths)
    else { return UndoProposal(withoutCommits: revision) }
    (source.repository, source.branch) = (revision.repository, step.source.branch)
    let present = try await history.object(owner.key, at: .max).map(Application.init) ?? application
    var undo = UndoProposal(
      method: .commit(source), prunes: present.prunes || !present.isAutomated,
      retentionMarks: ["argocd.argoproj.io/sync-options": "Prune=false"])
    if present.isSyncing {
      undo.notes.append(
        "A sync of \(owner) is running, and blocks the next one. If it waits for the broken objects, terminate it."
      )
    }
    if present.isPaused { undo.notes.append("Then resume \(owner), which is paused.") }
    if !present.isAutomated {
      undo.notes.append("Automated sync is off, so then sync \(owner), with pruning.")
    }
    return undo
  }

  /// Returns the words of settings, without those that only structure them.
  private static func words(_ texts: [String]) -> Set<Substring> {
    Set(
      texts.flatMap { $0.split(separator: "\\n") }.flatMap {
        $0.split { !$0.isLetter && !$0.isNumber }
      }
    ).subtracting(["name", "value", "helm", "spec"])
  }

  /// Returns the first source whose revision the running sync changes.
  private func step(
    of application: Application, _ owner: OwnerName, at write: Change, in history: OwnerHistory
  )
    async throws -> (index: Int, source: Source, from: String?, to: String?)
  {
    var target = application.request
    // A manual request may name a branch, which only its result resolves.
    if !application.isAutomatic,
      target.revisions.isEmpty || !target.revisions.allSatisfy(GitSource.isCommit)
    {
      var states = [application]
      if !application.result.isPresent {
        states = try await history.neighbours(
          of: owner.key, at: write.event.revision, areLater: true
        ).map(Application.init)
      }
      target =
        states.first { $0.startedAt == application.startedAt && $0.result.isPresent }?.result
        ?? application.comparison
    }
    let (last, sources) = (application.history.last, application.sources)
    let index = sources.indices.first { target.revision($0) != last?.revision($0) } ?? 0
    return (
      index, sources.dropFirst(index).first ?? Source(), last?.revision(index),
      target.revision(index)
    )
  }

  /// The marks leave out Argo CD's own namespace.
  private func find(_ owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> (OwnerName, Application)?
  {
    var found = owner
    if owner.namespace.isEmpty { found.namespace = "argocd" }
    if let object = try await history.object(found.key, at: revision) {
      return (found, Application(object))
    }
    guard owner.namespace.isEmpty else { return nil }
    let all = try await history.objects(below: Key(Self.resource + "/"), in: nil, at: .max)
    for namespace in Set(all.compactMap { ObjectReference(key: $0.write.key)?.namespace }).sorted()
    {
      found.namespace = namespace
      guard
        let application = try await history.object(found.key, at: revision).map(Application.init),
        ["", namespace].contains(application.controllerNamespace)
      else { continue }
      return (found, application)
    }
    return nil
  }
}

private struct Application: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var controllerNamespace: String { text("status", "controllerNamespace") }
  var isAutomated: Bool { policy?.objectValue != nil && policy?["enabled"] != false }
  var isPaused: Bool { json.meta.annotation(ArgoCD.pauseAnnotation) == "true" }
  var prunes: Bool { policy?["prune"] == true }
  /// Of an ApplicationSet.
  var preservedAnnotations: [JSONValue] { list("spec", "preservedFields", "annotations") }
  var drySource: Source? { json.at("spec", "sourceHydrator", "drySource").map(Source.init) }
  var selfHeals: Bool { policy?["selfHeal"] == true }
  var isSynced: Bool { text("status", "sync", "status") == "Synced" }
  var isSyncing: Bool {
    ["Running", "Terminating"].contains(text("status", "operationState", "phase"))
  }
  var startedAt: String { text("status", "operationState", "startedAt") }
  var isAutomatic: Bool { operation?.at("initiatedBy", "automated") == true }
  var healAttempts: Int64 { operation?.at("sync", "autoHealAttemptsCount")?.intValue ?? 0 }
  var request: Revisions { Revisions(operation?["sync"] ?? .null) }
  var result: Revisions { Revisions(json.at("status", "operationState", "syncResult") ?? .null) }
  var comparison: Revisions { Revisions(json.at("status", "sync") ?? .null) }
  /// The complete syncs that succeeded, oldest first.
  var history: [Revisions] { list("status", "history").map(Revisions.init) }
  var sources: [Source] {
    request.sources.isEmpty ? Revisions(json["spec"] ?? .null).sources : request.sources
  }

  private var policy: JSONValue? { json.at("spec", "syncPolicy", "automated") }
  /// Its copy in the status may keep members of the operation before it.
  private var operation: JSONValue? {
    json["operation"] ?? json.at("status", "operationState", "operation")
  }
}

/// A part of an Application with either one source and revision, or lists of both.
private struct Revisions: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var revisions: [String] { all("revision").compactMap(\.stringValue) }
  var sources: [Source] { all("source").map(Source.init) }

  func revision(_ index: Int) -> String? { revisions.dropFirst(index).first }

  private func all(_ name: String) -> [JSONValue] {
    list(name + "s").isEmpty ? json[name].map { [$0] } ?? [] : list(name + "s")
  }
}

private struct Source: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var url: String { text("repoURL") }
  /// Nil for the default branch. It may also name a tag.
  var branch: String? {
    let name = text("targetRevision")
    return ["", "HEAD"].contains(name) ? nil : String(name.trimmingPrefix("refs/heads/"))
  }
  /// Whether it follows a commit, a tag or a range of tags, which a new commit does not move.
  var isPinned: Bool {
    let name = text("targetRevision")
    return GitSource.isCommit(name) || name.hasPrefix("refs/tags/") || name.hasSuffix(".x")
      || name.contains(where: "*^~<>|".contains)
  }
  /// The members that select its files, as opposed to its parameters.
  var location: [String] { [url, text("path"), text("chart"), text("targetRevision")] }

  /// Returns the directory and the value files that it reads from the repository of `changed`.
  func paths(in changed: Source, among sources: [Source]) -> [String] {
    let references = sources.filter { $0.url == changed.url }.map { "$\($0.text("ref"))/" }
    let directory = url == changed.url ? json["path"]?.stringValue : nil
    let files = list("helm", "valueFiles").compactMap(\.stringValue).compactMap { file -> String? in
      if let reference = references.first(where: file.hasPrefix) {
        return String(file.dropFirst(reference.count))
      }
      guard let directory else { return nil }
      return file.hasPrefix("/") ? file : file.hasPrefix("..") ? "\(directory)/\(file)" : nil
    }
    return [directory].compactMap(\.self) + files
  }
}
