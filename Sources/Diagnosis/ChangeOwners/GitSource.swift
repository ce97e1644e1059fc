import LogHistory
import UserText

/// The commits that one sync brought to a cluster. Pure.
struct GitRange: Sendable {
  private let from: String
  private let to: String

  /// Fails unless both are commits, and differ.
  init?(from: String?, to: String?) {
    guard let from, let to, from != to, Self.isCommit(from), Self.isCommit(to) else { return nil }
    (self.from, self.to) = (from, to)
  }

  static func isCommit(_ text: String) -> Bool {
    [40, 64].contains(text.utf8.count) && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
  }

  static func abbreviated(_ text: String) -> String {
    String(text.prefix(isCommit(text) ? 7 : 100))
  }

  /// Returns a repository's URL without its user, which may be a token, and without its query.
  static func disclosed(url: String) -> String? {
    let parts = url.prefix(2_048).split(separator: "://", maxSplits: 1)
    guard parts.count == 2, let rest = parts[1].split(separator: "@").last else {
      return url.isEmpty ? nil : Disclosure.masking(String(url.prefix(2_048)))
    }
    let path = rest.prefix { $0 != "?" }.split(separator: "/", omittingEmptySubsequences: false)
    return "\(parts[0])://" + path.map { Disclosure.masking(String($0)) }.joined(separator: "/")
  }

  /// The log has only the ends of the range, so Git selects the commits of one application.
  ///
  /// - Parameter paths: The application's files and directories; none for the whole repository.
  func undo(in repository: String?, paths: [String]) -> OwnerUndo {
    let range = "\(from.prefix(12))..\(to.prefix(12))"
    let paths = paths.map { String($0.drop { $0 == "/" }) }
    let isWhole = paths.isEmpty || paths.contains(where: ["", ".", "./"].contains)
    let filter = isWhole ? "" : " -- " + paths.map(ShellWord.quoted).joined(separator: " ")
    return OwnerUndo(
      command: "git revert --no-edit $(git rev-list --no-merges \(range)\(filter))",
      notes: [
        "Run it at the top of a clone of \(repository ?? "the repository"), and push.",
        isWhole
          ? "`git log \(range)` lists the commits of the sync."
          : "If the fault is in a file elsewhere, such as a Kustomize base, take its commit from `git log \(range)` instead.",
      ])
  }
}

extension OwnerUndo {
  /// Adds the fate of the objects that the reverted commits have added.
  mutating func notePruning(_ isEnabled: Bool) {
    guard command != nil else { return }
    notes.append(
      isEnabled
        ? "The next sync deletes any objects that these commits added."
        : "Pruning is off, so any objects that these commits added stay until you prune them.")
  }

  /// The advice for a step that no range of commits describes.
  init(withoutCommits revision: OwnerRevision) {
    let source = revision.repository ?? "the source of \(revision.owner)"
    let note =
      switch (revision.from, revision.to) {
      case (_, nil):
        "Revert the change in \(source). Its revision is not in the history that you may read."
      case (nil, _): "Correct the manifests in \(source); no earlier revision is known."
      case (let from?, let to) where from != to:
        "Pin \(revision.owner) to revision \(from) of \(source)."
      default: "Correct the manifests in \(source); the owner applied them without a new revision."
      }
    self.init(notes: [note])
  }
}
