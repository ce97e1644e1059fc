import ChangeOwners
import Foundation
import UserText

/// A user's clone, which is only read.
package struct GitClone: Sendable {
  /// The branch that an owner follows, as the clone has it.
  package struct Branch: Sendable {
    /// The commit on which the revert would be made.
    package var tip: String
    /// The work tree in which the branch can be checked out.
    var directory: String
    /// The commands that bring the work tree to `tip`.
    var checkout: [String]
    package var push: String
    /// Sentences about the clone that the user must know.
    package var notes: [String] = []
  }

  let git: Git

  /// - Parameter directory: Any directory of the work tree.
  package init(directory: String) async throws {
    guard !directory.isEmpty,
      let top = try await Git(directory: directory).lines("rev-parse", "--show-toplevel").first
    else { throw GitError("\"\(directory)\" is not in the work tree of a clone") }
    git = Git(directory: top)
  }

  /// Throws unless the clone has the synced commit on the owner's branch.
  package func branch(of source: GitSource) async throws -> Branch {
    let repository = source.repository ?? "the owner's repository"
    if try await git.succeeds("config", "--get-regexp", #"^remote\..*\.promisor$"#) {
      throw GitError("\(git.directory) is a partial clone, which lacks old files; use a full one")
    }
    for commit in [source.to, source.from].compactMap(\.self)
    where try await !git.succeeds("cat-file", "-e", commit + "^{commit}") {
      throw GitError(
        "\(git.directory) lacks commit \(commit.prefix(12)) of \(repository); fetch its whole history"
      )
    }
    let (remote, isSource) = try await remote(of: source)
    let name = try await branchName(of: source, remote: remote)
    let (local, tracking) = ("refs/heads/\(name)", "refs/remotes/\(remote)/\(name)")
    let (own, pushed) = (try await commit(local), try await commit(tracking))
    guard let tip = pushed ?? own, !name.hasPrefix("-") else {
      throw GitError(
        "\(git.directory) has no branch \(name); fetch it, or if it is a tag, point the owner at the tag before"
      )
    }
    let worktrees = try await git.lines("for-each-ref", "--format=%(worktreepath)", local)
    let directory = own == nil ? git.directory : worktrees.first ?? git.directory
    var branch = Branch(
      tip: tip, directory: directory, checkout: [command(in: directory, "switch", name)],
      push: command("push", isSource ? remote : source.repository ?? remote, name))
    if let own, own != tip {
      guard try await contains(tip, own) else {
        throw GitError(
          "branch \(name) of \(git.directory) has commits that \(remote) lacks; push them, or use another clone"
        )
      }
      branch.checkout.append(command(in: directory, "merge", "--ff-only", String(tip.prefix(12))))
    } else if own == nil {
      branch.checkout = [command("switch", "--create", name, "\(remote)/\(name)")]
    }
    guard try await contains(tip, source.to) else {
      throw GitError(
        "branch \(name) of \(git.directory) lacks the synced commit \(source.to.prefix(12)); fetch it"
      )
    }
    if let from = source.from, try await !contains(source.to, from) {
      throw GitError(
        "branch \(name) was rewritten, and has lost commit \(from.prefix(12)), which worked")
    }
    if try await !Git(directory: directory).lines("status", "--porcelain", "--untracked-files=no")
      .isEmpty
    {
      branch.notes.append("The clone has uncommitted changes; stash them first.")
    }
    return branch
  }

  /// - Parameter commits: The newest first.
  package func revertCommand(of commits: [GitCommit], on branch: Branch) -> String {
    let revert = ([command(in: branch.directory, "revert", "--no-edit")] + commits.map(\.shortHash))
      .joined(
        separator: " ")
    return (branch.checkout + [revert]).joined(separator: " && ")
  }

  private func command(in directory: String? = nil, _ arguments: String...) -> String {
    (["git", "-C", directory ?? git.directory] + arguments).map(ShellWord.quoted)
      .joined(separator: " ")
  }

  private func commit(_ reference: String) async throws -> String? {
    guard try await git.succeeds("show-ref", "--verify", "--quiet", reference) else { return nil }
    return try await git.lines("show-ref", "--verify", "--hash", reference).first
  }

  private func contains(_ commit: String, _ ancestor: String) async throws -> Bool {
    try await git.succeeds("merge-base", "--is-ancestor", ancestor, commit)
  }

  /// Returns the remote with the owner's repository, or else `origin`, which may be a mirror or a fork.
  private func remote(of source: GitSource) async throws -> (name: String, isSource: Bool) {
    for name in try await git.lines("remote") where !name.hasPrefix("-") {
      let url = try await git.lines("remote", "get-url", name).first ?? ""
      if Self.location(url) == source.repository.map(Self.location) { return (name, true) }
    }
    return ("origin", false)
  }

  private func branchName(of source: GitSource, remote: String) async throws -> String {
    if let name = source.branch, !name.isEmpty { return name }
    let prefix = "refs/remotes/\(remote)/"
    if let head = try? await git.lines("symbolic-ref", prefix + "HEAD").first {
      return String(head.trimmingPrefix(prefix))
    }
    let references = try await git.lines(
      "for-each-ref", "--format=%(refname)", "--contains", source.to, "refs/heads/", prefix)
    let names = Set(references.map { $0.trimmingPrefix(prefix).trimmingPrefix("refs/heads/") })
    guard names.count == 1, let name = names.first else {
      throw GitError(
        "\(git.directory) does not show the default branch; run `\(command("remote", "set-head", remote, "--auto"))`"
      )
    }
    return String(name)
  }

  /// Returns the host and path of a URL, which are the same over HTTPS and SSH.
  static func location(_ url: String) -> [String] {
    let rest = (url.components(separatedBy: "://").last ?? "").split(separator: "@").last ?? ""
    var parts = rest.lowercased().split { "/:".contains($0) }.map(String.init)
    if parts.count > 2, Int(parts[1]) != nil { parts.remove(at: 1) }
    return parts.map { $0.hasSuffix(".git") ? String($0.dropLast(4)) : $0 }
  }
}
