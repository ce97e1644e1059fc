import ChangeOwners
import JSONDocument

package struct GitCommit: Sendable, Hashable {
  package var hash: String
  package var author: String = ""
  package var subject: String = ""
  /// Whether the sync that caused the fault, or an earlier one, had it.
  package var isSynced: Bool = true
  /// In the application's files.
  package var edits: [SourceEdit] = []

  package var shortHash: String { String(hash.prefix(12)) }
}

/// Relates the fields of objects to the commits that set them. It renders no chart or overlay, so it
/// goes by the field's path in a manifest, and by the words of its value in any other file. Pure.
package struct CommitSearch: Sendable {
  package enum Origin: Sendable, Hashable {
    /// The commit that introduced the value and those that changed it again, the newest first.
    case commits([GitCommit])
    /// A later commit has the good value again.
    case repaired(by: GitCommit)
    /// Several commits fit equally well.
    case ambiguous([GitCommit])
    case unknown
  }

  /// The successive edits of one value in one file.
  private struct Chain {
    var links: [(commit: Int, field: FieldEdit)]
    var rank: [Int]
  }

  /// The oldest first, up to the tip of the branch.
  private let commits: [GitCommit]

  package init(_ commits: [GitCommit]) { self.commits = commits }

  package func origin(of field: FieldEdit, in object: ManifestName) -> Origin {
    let chains = chains(of: field, in: object)
    guard let rank = chains.map(\.rank).max(by: { $0.lexicographicallyPrecedes($1) }) else {
      // A generator derives the name from inputs that the object does not show.
      let changing = commits.filter { $0.isSynced && !$0.edits.isEmpty }
      return field.changesOnlyAHash && changing.count == 1 ? .commits(changing) : .unknown
    }
    let best = chains.filter { $0.rank == rank }
    let starts = Set(best.compactMap(\.links.first?.commit)).sorted(by: >)
    guard starts.count == 1 else { return .ambiguous(starts.map { commits[$0] }) }
    if let first = best[0].links.first, let last = best[0].links.last,
      last.field.new == first.field.old
    {
      return .repaired(by: commits[last.commit])
    }
    return .commits(Set(best.flatMap(\.links).map(\.commit)).sorted(by: >).map { commits[$0] })
  }

  /// Returns the objects after the revert of some commits. A difference that they may explain
  /// counts as theirs.
  ///
  /// - Parameters:
  ///   - objects: With their versions from before the sync as the targets.
  ///   - built: The edits that the revert takes back from the built manifests, if they are known.
  package func target(
    reverting reverted: [GitCommit], in objects: [TargetObject], built: [SourceEdit]? = nil
  ) -> [TargetObject] {
    let hashes = Set(reverted.map(\.hash))
    let own = built ?? reverted.flatMap(\.edits)
    // A part that is no longer included takes along the manifests of other commits.
    let changesParts = own.contains(where: \.changesParts)
    let others = commits.filter { !changesParts && !hashes.contains($0.hash) }.flatMap(\.edits)
    let differences = objects.flatMap { object in
      FieldEdit.all(from: object.target, to: object.present).filter(\.isDeclarable)
        .map { (field: $0, name: object.name) }
    }
    // An input with no visible effect, such as a chart's switch, may have had any.
    let hasUnknownEffect = own.contains { edit in
      edit.object == nil
        && (changesParts || edit.field.new?.objectValue != nil
          || !differences.contains { edit.explains($0.field, in: $0.name) })
    }
    return objects.map { object in
      var (object, name) = (object, object.name)
      if object.target == object.present {
        // A failed sync may have applied this part of a commit earlier.
        if own.contains(where: { $0.addsManifest && $0.object == name }) { object.target = nil }
        return object
      }
      object.target = FieldEdit.restoring(object.target, in: object.present) { field in
        field.isDeclarable
          && (own.contains { $0.explains(field, in: name) }
            || hasUnknownEffect
              && !others.contains {
                $0.explains(field, in: name) && ($0.object != nil || !field.path.isEmpty)
              })
      }
      return object
    }
  }

  private func chains(of field: FieldEdit, in object: ManifestName) -> [Chain] {
    var byPlace: [[String]: (edit: SourceEdit, links: [(commit: Int, field: FieldEdit)])] = [:]
    for (index, commit) in commits.enumerated() {
      for edit in commit.edits {
        guard let part = edit.part(concerning: field, in: object) else { continue }
        let place = [edit.file, edit.object?.name ?? ""] + part.path
        byPlace[place, default: (edit, [])].links.append((index, part))
      }
    }
    return byPlace.values.compactMap { edit, links in
      let synced = links.indices.filter { commits[links[$0].commit].isSynced }
      let words = field.significantWords(in: object)
      func fits(_ wanted: Set<String>, _ value: JSONValue?, _ found: Set<String>) -> Bool? {
        wanted.isEmpty || value == nil ? nil : !wanted.isDisjoint(with: found)
      }
      func adds(_ index: Int) -> Bool? {
        fits(words.added, links[index].field.new, links[index].field.addedWords)
      }
      func removes(_ index: Int) -> Bool? {
        fits(words.removed, links[index].field.old, links[index].field.removedWords)
      }
      let end = synced.last { adds($0) != false }
      var start = synced.last { $0 <= end ?? -1 && removes($0) != false }
      let hits = [end.flatMap(adds), start.flatMap(removes)].count { $0 == true }
      if start == nil || hits == 0 {
        // The API server normalizes some values, such as quantities.
        guard edit.object == object else { return nil }
        start = synced.count == 1 ? synced.first : nil
      }
      guard let start else { return nil }
      // One word can be chance, unless its key agrees or no other commit is a candidate.
      let isAlone = commits.count { $0.isSynced && !$0.edits.isEmpty } == 1
      let hasKey = field.path.isEmpty || edit.field.path.last == field.path.last
      guard edit.object != nil || hits == 2 || isAlone || hasKey else { return nil }
      var chain = [links[start]]
      for link in links.dropFirst(start + 1) where link.field.old == chain.last?.field.new {
        chain.append(link)
      }
      let place = FieldEdit.words(in: ([edit.file] + edit.field.path).joined(separator: " "))
      let directness = edit.object == object ? 2 : edit.object == nil ? 0 : 1
      let affinity = [object.name, field.path.last ?? object.kind].count {
        FieldEdit.words(in: $0).isSubset(of: place)
      }
      return Chain(links: chain, rank: [min(hits, 1), directness, hits, affinity])
    }
  }
}

extension SourceEdit {
  /// Returns the part that can set a field of an object; nil if there is none.
  fileprivate func part(concerning field: FieldEdit, in name: ManifestName?) -> FieldEdit? {
    guard let object else { return self.field }
    guard let name, object.mayDeclare(name) else { return nil }
    // Only a manifest that comes or goes creates or deletes its object.
    return field.path.isEmpty && !self.field.path.isEmpty
      ? nil : self.field.narrowed(to: field.path)
  }

  fileprivate func explains(_ field: FieldEdit, in name: ManifestName?) -> Bool {
    guard let part = part(concerning: field, in: name), let name else { return false }
    guard object == nil else { return true }
    // The name of an object can come from a value too.
    let words = field.significantWords(in: name)
    let names = field.path.isEmpty ? FieldEdit.words(in: name.name) : []
    return !part.addedWords.isDisjoint(with: words.added.union(field.old == nil ? names : []))
      || !part.removedWords.isDisjoint(with: words.removed.union(field.new == nil ? names : []))
  }
}

extension FieldEdit {
  /// The words of the change; of a whole object, only its kind.
  fileprivate func significantWords(in object: ManifestName)
    -> (added: Set<String>, removed: Set<String>)
  {
    guard path.isEmpty else { return (addedWords, removedWords) }
    return (new == nil ? [] : [object.kind], old == nil ? [] : [object.kind])
  }

  /// Whether only a hash differs: Kustomize's suffix of a name, or a chart's checksum.
  fileprivate var changesOnlyAHash: Bool {
    let words = Array(addedWords) + Array(removedWords)
    return words.count == 2
      && words.allSatisfy { word in
        word.count == 10 && word.allSatisfy("2456789bcdfghkmt".contains)
          || word.count == 64 && word.allSatisfy(\.isHexDigit)
      }
  }
}

extension TargetObject {
  fileprivate var name: ManifestName? { ManifestName(present ?? target) }
}
