import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Reads the target states of one proposal, and words their verdicts.
struct UndoInquiry: Sendable {
  let lasting: LastingUndo
  let cluster: CommandTarget
  /// Text that names the faulty fields; nil for all that the write changed.
  let field: String?
  let judge: UndoJudge

  var source: any LogSource { judge.source }
  /// The sentences that hold with any repair.
  var notes: [String] { lasting.byOwner?.notes ?? lasting.notes }
  /// The write that the owner with the undo made.
  var write: Change { lasting.chain.last ?? lasting.write }

  init(_ lasting: LastingUndo, cluster: CommandTarget, field: String?, judge: UndoJudge) {
    (self.lasting, self.cluster, self.field, self.judge) = (lasting, cluster, field, judge)
  }

  /// Returns the owner's objects, with their versions at a revision as the targets.
  func objects(at revision: Revision) async throws -> [TargetObject] {
    try await Ownership(in: source).objects(ofOwnerOf: write, at: revision)
  }

  /// Returns the writes of the run that made a write.
  func run(containing write: Change) async throws -> [Change] {
    guard let run = try await source.run(containing: write, Ownership(in: source)) else {
      throw LogToolError("the run of change \(write.event.revision) is too long")
    }
    return run
  }

  /// Returns the objects without the effects of some writes, which are given oldest first.
  func objects(undoing writes: [Change]) async throws -> [TargetObject] {
    var objects: [TargetObject] = []
    for (key, writes) in Dictionary(grouping: RevertReader.requested(writes), by: \.event.key) {
      var versions: [Change] = []
      for revision in [writes[0].event.revision, writes[writes.count - 1].event.revision, .max] {
        versions += try await source.lastChange(of: key, notAfter: revision).map { [$0] } ?? []
      }
      guard versions.count == 3, !versions.contains(where: \.event.isRedacted) else { continue }
      var (target, present) = (versions[0].previous?.object, versions[2].event.object)
      if let old = target, let written = versions[1].event.object, let present {
        target = ThreeWayMerge(base: written, target: old, current: present).result
      }
      objects.append(TargetObject(key: key, present: present, target: target))
    }
    return objects.sorted { $0.key < $1.key }
  }

  /// Judges a target together with the runs that the owners below it would take back.
  func verdict(on target: [TargetObject]) async throws -> UndoVerdict {
    var all = target.filter { object in
      object.target != nil || lasting.byOwner?.keeps(object.present ?? .null) != true
    }
    for (write, edit) in zip(lasting.chain, lasting.chain.dropFirst()).reversed()
    where all.contains(where: { $0.key == edit.event.key && $0.target != $0.present }) {
      let known = Set(all.map(\.key))
      all += try await objects(undoing: run(containing: write)).filter {
        !known.contains($0.key) && !HelmMarker.isRecord($0.key)
      }
    }
    return try await judge.verdict(on: all)
  }

  /// Returns the advice on a command that acts on the cluster at once.
  ///
  /// - Parameter name: The undo as the subject of a sentence.
  func advice(_ command: String, as name: String, target: () async throws -> [TargetObject])
    async throws -> OwnerUndo
  {
    let target = try await target()
    let verdict = try await verdict(on: target)
    if let objection = verdict.objection {
      let alternative = lasting.byOwner?.alternative ?? "Correct that object instead."
      return OwnerUndo(notes: ["No undo is offered: \(name) \(objection).", alternative])
    }
    guard let proposal = lasting.byOwner else {
      return OwnerUndo(command: command, notes: verdict.notes() + followUp(of: verdict))
    }
    var (command, notes) = (command, verdict.notes())
    if let (manager, flag) = proposal.force.map({ ($0.manager, $0.flag) }) {
      let edits = target.flatMap { object in
        Set(object.rivals(of: manager)).sorted().map {
          "\($0) in \(ObjectReference(key: object.key)?.description ?? "")"
        }
      }
      if !edits.isEmpty {
        command += " " + flag
        notes.append("\(flag) overwrites the edits by \(RevertPlanner.list(edits)).")
      }
    }
    let deletions = verdict.stuckPods.map { $0.deletionCommand(on: cluster) }
    let reason =
      deletions.isEmpty ? [] : ["The unready pods would not recover, so the command deletes them."]
    return OwnerUndo(
      command: ([command] + deletions).joined(separator: " && "),
      notes: notes + reason + proposal.commandNotes)
  }

  /// Returns the steps that follow once the owner has applied the undo.
  func followUp(of verdict: UndoVerdict) -> [String] {
    guard !verdict.stuckPods.isEmpty else { return [] }
    let command = verdict.stuckPods.map { $0.deletionCommand(on: cluster) }
    return [
      "Once that is applied, delete the unready pods, which would not recover: `\(command.joined(separator: " && "))`"
    ] + [cluster.instruction].compactMap(\.self)
  }
}
