import LogHistory

/// The facts that the log has about the commits behind a sync. Pure.
package struct GitSource: Sendable, Hashable {
  /// Without credentials.
  package var repository: String?
  /// Nil for the repository's default branch.
  package var branch: String?
  /// The last commit whose sync succeeded. A failed one may have skipped any object, so the commits
  /// since this one can all have arrived with `to`.
  package let from: String?
  package let to: String
  /// The application's files and directories. An empty path is the whole repository.
  package let paths: [String]

  /// Fails unless the ends are commits, and differ.
  package init?(from: String?, to: String?, paths: [String]) {
    guard let to, from != to, Self.isCommit(to), Self.isCommit(from ?? to) else { return nil }
    (self.from, self.to, self.paths) = (from, to, paths.isEmpty ? [""] : paths)
  }

  /// The commits in Git's notation.
  package var range: String { (from.map { $0.prefix(12) + ".." } ?? "") + to.prefix(12) }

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
}
