import ChangeOwners
import GitHistory
import JSONDocument
import KubernetesCore
import LogHistory
import UserText

// The log knows the field and the ends of the sync. Only a clone knows the commit.
extension UndoAdvisor {
  /// The most sets of commits whose revert is rehearsed.
  private static let maximumRehearsals: Int = 4

  func gitUndo(_ inquiry: UndoInquiry, _ git: GitSource) async throws -> OwnerUndo {
    let event = inquiry.write.event
    let write = try await inquiry.source.lastChange(of: event.key, notAfter: event.revision)
    let facts = SyncFacts(write ?? inquiry.write, git, naming: inquiry.field, disclosure)
    guard let clone else {
      return OwnerUndo(
        notes: facts.notes + [
          "`taffrail why` with `--repo CLONE` finds the commit, and rehearses its revert."
        ])
    }
    var undo: OwnerUndo
    do { undo = try await revert(facts, inquiry, git, in: clone) } catch let error as GitError {
      undo = OwnerUndo(notes: ["No undo is offered: \(error)."])
    }
    if undo.command == nil { undo.notes += facts.notes }
    return undo
  }

  private func revert(
    _ facts: SyncFacts, _ inquiry: UndoInquiry, _ git: GitSource, in clone: GitClone
  ) async throws -> OwnerUndo {
    let branch = try await clone.branch(of: git)
    let history = try await clone.history(of: git, on: branch)
    var undo = try await revert(facts, inquiry, among: history, on: branch, in: clone)
    undo.notes += history.limits
    return undo
  }

  private func revert(
    _ facts: SyncFacts, _ inquiry: UndoInquiry, among history: BranchHistory,
    on branch: GitClone.Branch, in clone: GitClone
  ) async throws -> OwnerUndo {
    let search = CommitSearch(history.commits)
    let origins = facts.fields.map { field in
      (field: field, origin: facts.name.map { search.origin(of: field, in: $0) } ?? .unknown)
    }
    var candidates: [[GitCommit]] = []
    for case (_, .commits(let commits)) in origins where !candidates.contains(commits) {
      candidates.append(commits)
    }
    let doubts = origins.filter { !$0.field.path.contains("metadata") || candidates.isEmpty }
      .compactMap { Self.doubt(about: $0.origin) }
    let start = try await inquiry.run(containing: inquiry.write).first ?? inquiry.write
    let objects = try await inquiry.objects(at: start.event.revision - 1)
    var objections: [String] = []
    for commits in candidates.prefix(Self.maximumRehearsals) {
      var built: [SourceEdit]?
      var obstacle: String?
      switch try await history.trial.revert(commits, on: branch.tip) {
      case .conflicts: obstacle = "would conflict with later commits"
      case .breaksBuild: obstacle = "would make the Kustomize build fail"
      case .applies(let edits): built = edits
      }
      let verdict = try await inquiry.verdict(
        on: search.target(reverting: commits, in: objects, built: built))
      // Without a test, only the files can single a commit out.
      if verdict.healing == .untested, candidates.count > 1 || !doubts.isEmpty {
        return OwnerUndo(
          notes: [
            "No undo is offered: a copy of the cluster cannot test which commit is the cause."
          ] + candidates.map { "It may be \(Self.describe($0.suffix(1)))." } + doubts.prefix(1))
      }
      let others = try await clone.unrehearsedChanges(
        of: commits, in: history,
        besides: objects.compactMap { ManifestName($0.present ?? $0.target) })
      if let objection = verdict.objection ?? obstacle ?? Self.objection(toReverting: others) {
        let note = "No undo is offered: reverting \(Self.describe(commits)) \(objection)."
        guard verdict.healing == .remains else {
          return OwnerUndo(notes: [note, "Restore the value in a new commit instead."])
        }
        objections.append(note)
        continue
      }
      var notes =
        Self.notes(on: commits, besides: others.otherFiles.sorted())
        + verdict.notes(isFromRepository: true) + branch.notes
      if built == nil, commits.flatMap(\.edits).contains(where: { $0.object == nil }) {
        notes.append(
          "Check first: the files were not rendered, so the rehearsal goes by the words that changed."
        )
      }
      return OwnerUndo(
        command: clone.revertCommand(of: commits, on: branch),
        notes: notes + ["Then push: `\(branch.push)`"] + inquiry.followUp(of: verdict))
    }
    objections += candidates.dropFirst(Self.maximumRehearsals).map {
      "Not rehearsed, after \(Self.maximumRehearsals) others: \(Self.describe($0.suffix(1)))."
    }
    let unknown = ["No undo is offered: no commit of the sync is seen to make that change."]
    return OwnerUndo(notes: (objections + doubts).isEmpty ? unknown : objections + doubts.prefix(1))
  }

  private static func doubt(about origin: CommitSearch.Origin) -> String? {
    switch origin {
    case .commits: nil
    case .repaired(let commit): "The value is back since \(describe([commit])); wait for its sync."
    case .ambiguous(let commits): "Any of these may have set the value: \(describe(commits))."
    case .unknown: "No commit of the sync is seen to make that change."
    }
  }

  /// The log cannot tell what the removal of another application's manifests would delete.
  private static func objection(toReverting others: UnrehearsedChanges) -> String? {
    guard others.unreadFiles.isEmpty else {
      let files = RevertPlanner.list(others.unreadFiles.sorted())
      return "may delete data through \(files), which was not read"
    }
    let files = others.removingFiles.sorted()
    return files.isEmpty
      ? nil : "may remove objects of another application, through \(RevertPlanner.list(files))"
  }

  private static func notes(on commits: [GitCommit], besides files: [String]) -> [String] {
    ["The value came with \(describe(commits.suffix(1)))."]
      + (commits.count > 1 ? ["It was changed again by \(describe(commits.dropLast()))."] : [])
      + (files.isEmpty
        ? []
        : [
          "Check first: other applications that read \(RevertPlanner.list(files)) were not rehearsed."
        ])
  }

  private static func describe(_ commits: some Sequence<GitCommit>) -> String {
    RevertPlanner.list(
      commits.map {
        "commit \($0.shortHash) by \($0.author.prefix(100)), \"\($0.subject.prefix(200))\""
      })
  }
}
