import ChangeOwners
import GitHistory
import JSONDocument
import KubernetesCore
import LogHistory
import UserText

/// The log's knowledge of a faulty write by a Git owner. Pure.
struct SyncFacts {
  private static let maximumFields: Int = 3

  let name: ManifestName?
  /// The fields that the write changed, or those of them that the diagnosis names.
  let fields: [FieldEdit]
  /// The good values, the sync, and the `git log` that finds the commit.
  let notes: [String]

  /// - Parameter named: Text that names the faulty fields.
  init(_ write: Change, _ git: GitSource, naming named: String?, _ disclosure: Disclosure) {
    let (old, new) = (write.previous?.object, write.event.isDeletion ? nil : write.event.object)
    let name = ManifestName(new ?? old)
    let all = FieldEdit.all(from: old, to: new).filter(\.isDeclarable)
    let chosen = all.filter { field in field.path.last.map { named?.contains($0) == true } == true }
    // Labels and annotations tend to accompany a change.
    let ranked = (chosen.isEmpty ? all : chosen)
    fields =
      ranked.filter { $0.path.first != "metadata" } + ranked.filter { $0.path.first == "metadata" }
    self.name = name

    let object = write.event.objectName
    var (changes, pattern): ([String], String?) = ([], nil)
    let edits = old == nil || new == nil ? [] : write.edits
    let wanted = edits.filter { named?.contains($0.path) == true }
    for edit in (wanted.isEmpty ? edits : wanted).prefix(Self.maximumFields) {
      let isSecret = write.event.key.resourceName == "secrets"
      let shown = isSecret ? nil : disclosure.presenting(edit, in: [old, new].compactMap(\.self))
      let path = Disclosure.masking(edit.path)
      changes.append(
        shown.map { "\(path), which was \($0.old.map(ChangeSummary.brief) ?? "unset")" } ?? path)
      guard pattern == nil else { continue }
      // A value that is masked in part would not match the files.
      let isPlain = shown?.old == edit.old && shown?.new == edit.new
      pattern = Self.searchWord(of: edit, quotesValues: isPlain)
    }
    let effect =
      changes.isEmpty
      ? "\(old == nil ? "created" : new == nil ? "deleted" : "changed") \(object)"
      : "changed \(changes.joined(separator: "; ")), in \(object)"
    // An object can come or go through a list of files, which has none of its words.
    let filter = pattern.map { " " + ShellWord.quoted("-G" + $0) } ?? " --stat"
    let branch = git.branch.map { "branch \($0)" } ?? "the default branch"
    notes = [
      "The sync of \(git.range) from \(branch) of \(git.repository ?? "the repository") \(effect).",
      "To look for the commit, run in a clone: `git log --oneline\(filter) \(git.range)`",
    ]
  }

  /// Returns a word that the guilty commit adds or removes; nil if none may be shown.
  private static func searchWord(of edit: ObjectChange, quotesValues: Bool) -> String? {
    guard quotesValues else { return nil }
    let fields = FieldEdit.all(from: edit.old, to: edit.new)
    let (added, removed) = (fields.flatMap(\.addedWords), fields.flatMap(\.removedWords))
    return (added.isEmpty ? removed : added).max { ($0.count, $0) < ($1.count, $1) }
  }
}
