import JSONDocument
import Keyspace
import LogHistory

/// The place at which a change must be undone for the undo to last.
package struct LastingUndo: Sendable, Hashable {
  /// The write to revert: the change itself, or the edit of a custom resource that led to it.
  package var write: Change
  /// Takes the place of that revert if an owner would repeat the write.
  package var byOwner: UndoProposal?
  /// Sentences that belong to the revert; those of `byOwner` are its own.
  package var notes: [String] = []
  /// The write that first brought the value, and then each edit of an owner that led to the one
  /// before. The undo applies to the last, and the owners then take back the others.
  package var chain: [Change] = []
}

extension Ownership {
  /// - Parameter field: Text that names the faulty fields; nil for all that the write changed.
  package func lastingUndo(of change: Change, field: String? = nil) async throws -> LastingUndo {
    guard var origin = try await origin(of: change), origin.author == .owner else {
      return LastingUndo(write: change)
    }
    var (write, notes): (Change, [String]) = (change, [])
    if let (repair, first) = try await overwrittenRepair(by: change, field: field) {
      let note =
        "\(origin.nearest.owner) overwrote edit \(repair.event.revision) by \(repair.event.who)."
      guard let first, let earlier = try await self.origin(of: first), earlier.author == .owner
      else {
        return LastingUndo(
          write: change,
          byOwner: UndoProposal(advice: note, "To keep that edit, make it in the owner's source."))
      }
      (write, origin) = (first, earlier)
      notes = [note, "The value comes from \(earlier.text)."]
    }
    notes += origin.chain.compactMap(\.rival)
    let last = origin.further.last ?? origin.nearest
    let chain = [write] + origin.chain.compactMap(\.edit)
    write = chain.last ?? write
    guard last.edit == nil,
      var undo = try await write.claim?.owner.undo(last, at: write, in: history)
    else { return LastingUndo(write: write, notes: notes, chain: chain) }
    undo.notes += notes
    return LastingUndo(
      write: origin.further.isEmpty ? change : write, byOwner: undo, chain: chain)
  }

  /// Returns the owners that would repeat some of the writes that a revert undoes.
  ///
  /// - Parameter restored: The objects that the revert restores.
  public func healings(of writes: [Change], restored: Set<Key>) async throws -> [Healing] {
    let origins = try await origins(of: writes)
    let byOwner = Dictionary(
      grouping: writes.filter { origins[$0.event.version]?.author == .owner }
    ) {
      origins[$0.event.version]?.nearest.owner
    }
    var found: [Healing] = []
    for writes in byOwner.values {
      let steps = Set(writes.map { origins[$0.event.version]?.nearest.to })
      for write in writes.sorted(by: { $0.event.revision < $1.event.revision }) {
        guard let revision = origins[write.event.version]?.nearest,
          revision.edit.map({ restored.contains($0.event.key) }) != true,
          var healing = try await write.claim?.owner.healing(
            of: write, by: revision, restored: restored, in: history)
        else { continue }
        if steps.count == 1 {
          let undo = try await lastingUndo(of: write)
          let edit = undo.write.event
          if undo.byOwner != nil {
            healing.lasting = undo
          } else if edit.key != write.event.key {
            healing.undo = OwnerUndo(notes: [
              "Revert change \(edit.revision), the edit of \(edit.objectName), instead."
            ])
          }
        }
        found.append(healing)
        break
      }
    }
    return found.sorted { $0.owner.description < $1.owner.description }
  }

  /// Returns the owners that would put back the state before some writes, each with one of those.
  package func corrections(of writes: [Change]) async throws -> [(write: Change, healing: Healing)]
  {
    var (found, seen): ([(write: Change, healing: Healing)], Set<OwnerName>) = ([], [])
    for write in writes.requests where write.event.previousRevision > 0 {
      guard let (owner, claim) = write.claim, claim.isAuthor != true, !seen.contains(claim.owner),
        write.event.key.resourceName != "pods",
        let healing = try await owner.correction(of: write, by: claim.owner, in: history)
      else { continue }
      seen.insert(claim.owner)
      found.append((write, healing))
    }
    return found
  }

  /// Whether the owner's source has come to agree with a repair, which takes no write.
  private func isAdopted(_ repair: Change, before write: Change) async throws -> Bool {
    guard let name = try await origin(of: write)?.nearest.owner, let owner = write.claim?.owner,
      let later = try await owner.lastAgreement(of: name, at: write.event.revision, in: history),
      let earlier = try await owner.lastAgreement(of: name, at: repair.event.revision, in: history)
    else { return false }
    return later != earlier
  }

  /// An owner that puts a value back did not introduce it. Returns the edit that it overwrote, and
  /// the write that this edit had undone, if it undid one.
  private func overwrittenRepair(by change: Change, field: String?) async throws
    -> (repair: Change, first: Change?)?
  {
    let edits = try await history.edits(of: change.event.key, before: change.event.revision + 1)
    guard let write = edits.first, write.event.revision == change.event.revision else { return nil }
    let all = write.edits.filter { !$0.path.hasPrefix("metadata") }
    let named = all.filter {
      field?.contains($0.path.split(separator: ".").suffix(2).joined(separator: ".")) == true
    }
    guard let fault = named.first ?? all.first else { return nil }
    // An object that is created again differs in its metadata.
    func isStep(_ edit: Change, from old: JSONValue?, to new: JSONValue?) -> Bool {
      edit.edits.contains {
        $0.path == fault.path
          && (fault.path.isEmpty ? ($0.new == nil) == (new == nil) : $0.old == old && $0.new == new)
      }
    }
    var earlier = edits.dropFirst().filter { $0.edits.contains(where: fault.overlaps) }[...]
    var found: (repair: Change, first: Change?)?
    while let repair = earlier.popFirst(), isStep(repair, from: fault.new, to: fault.old),
      try await origin(of: repair)?.author != .owner,
      try await !isAdopted(repair, before: found?.first ?? change)
    {
      let first = earlier.popFirst().flatMap {
        isStep($0, from: fault.old, to: fault.new) ? $0 : nil
      }
      found = (found?.repair ?? repair, first)
      if first == nil { break }
    }
    return found
  }
}
