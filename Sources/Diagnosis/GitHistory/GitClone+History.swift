import ChangeOwners
import Foundation

/// The commits of a branch since the last sync that succeeded.
package struct BranchHistory: Sendable {
  /// The oldest first.
  package var commits: [GitCommit]
  package let trial: TrialRepository
  /// Sentences on the commits that were read less exactly than the application allows.
  package var limits: [String] = []
  /// By commit, the files that it changed whose contents were not read.
  fileprivate var unreadFiles: [String: [String]] = [:]
  /// By commit, the files that it changed.
  fileprivate var files: [String: [(file: ChangedFile, scope: SourceEdit.Scope)]] = [:]
}

/// The changes of some commits that the rehearsal of one application does not cover.
package struct UnrehearsedChanges: Sendable {
  /// The edited files that other applications may read, such as a base.
  package var otherFiles: Set<String> = []
  /// The files whose revert may remove objects of another application.
  package var removingFiles: Set<String> = []
  /// Submodules, and files that are too large.
  package var unreadFiles: Set<String> = []
}

/// A file of a commit, with the IDs of its contents.
private struct ChangedFile: Sendable {
  var path: String
  var old: String
  var new: String

  /// The IDs of the versions that exist.
  var ids: [String] { [old, new].filter { $0.contains { $0 != "0" } } }

  func isUnread(in contents: [String: String]) -> Bool { ids.contains { contents[$0] == nil } }
}

extension GitClone {
  private static let maximumCommits: Int = 2_000
  /// The most commits that are built one by one. With more, their files are compared.
  private static let maximumBuilds: Int = 50
  private static let maximumBytes: Int = 64 << 20
  /// A larger file is not read.
  private static let maximumFileBytes: Int = 2 << 20
  /// The files that can name others outside their directory.
  private static let indexFiles: Set<Substring> = [
    "Chart.yaml", "Kustomization", "kustomization.yaml", "kustomization.yml",
  ]

  package func history(of source: GitSource, on branch: Branch) async throws -> BranchHistory {
    let limit = ["--no-merges", "--max-count=\(Self.maximumCommits + 1)"]
    let end: [String] = source.from.map { ["^" + $0, "--"] } ?? ["--"]
    let synced = Set(try await git.lines(["rev-list"] + limit + [source.to] + end))
    let log: [String] = [
      "log", "-z", "--topo-order", "--raw", "--root", "--no-renames", "--no-abbrev", "--no-color",
      "--format=%x01%H%x01%an%x01%s",
    ]
    let fields = try await git.lines(log + limit + [branch.tip] + end)
    var entries: [(commit: GitCommit, files: [ChangedFile])] = []
    var rest = fields[...]
    while let field = rest.popFirst() {
      let header = field.split(separator: "\u{1}", maxSplits: 3, omittingEmptySubsequences: false)
      let raw = field.split(separator: " ")
      if header.count == 4 {
        let hash = String(header[1])
        let commit = GitCommit(
          hash: hash, author: String(header[2]), subject: String(header[3]),
          isSynced: synced.contains(hash))
        entries.append((commit, []))
      } else if raw.count == 5, let path = rest.popFirst(), !entries.isEmpty {
        entries[entries.count - 1].files.append(
          ChangedFile(path: path, old: String(raw[2]), new: String(raw[3])))
      }
    }
    guard entries.count <= Self.maximumCommits else {
      throw GitError("more than \(Self.maximumCommits) commits follow the last sync that succeeded")
    }
    var (reach, indexes): (Set<String>, Set<String>) = ([], [])
    for commit in Set([branch.tip, source.to, source.from].compactMap(\.self)) {
      let found = try await paths(readFrom: source.paths, at: commit)
      (reach, indexes) = (reach.union(found.reach), indexes.union(found.indexes))
    }
    func isRead(_ file: ChangedFile) -> Bool { Self.path(file.path, isIn: reach) }
    let contents = try await texts(of: entries.flatMap(\.files).filter(isRead))
    let trial = try await TrialRepository(of: git, source)
    var history = BranchHistory(commits: [], trial: trial)
    let own = Set(source.paths.map(Self.normalized))
    // A base or a chart below the application's path can have other readers too.
    let nested = Set(indexes.map { Self.normalized($0 + "/..") }).subtracting(own)
      .filter { Self.path($0, isIn: own) }
    func scope(_ file: ChangedFile) -> SourceEdit.Scope {
      guard isRead(file) else { return .foreign }
      return Self.path(file.path, isIn: own) && !Self.path(file.path, isIn: nested) ? .own : .shared
    }
    let relevant = entries.count { $0.files.contains(where: isRead) }
    let builds = relevant <= Self.maximumBuilds
    var (built, unread): (Int, Set<String>) = (0, [])
    for var (commit, files) in entries.reversed() {
      let split = files.partition(by: isRead)
      commit.edits = Self.edits(in: Array(files[split...]), contents)
      let skipped = files[split...].filter { $0.isUnread(in: contents) }.map(\.path)
      if builds, split < files.count, let new = try await trial.manifests(at: commit.hash),
        let old = try await trial.manifests(at: commit.hash + "^")
      {
        commit.edits = TrialRepository.edits(from: old, to: new)
        built += 1
      } else {
        history.unreadFiles[commit.hash] = skipped
        unread.formUnion(skipped)
      }
      history.commits.append(commit)
      history.files[commit.hash] = files.map { ($0, scope($0)) }
    }
    let usesKustomize = indexes.contains {
      !$0.hasSuffix("Chart.yaml") && own.contains(Self.normalized($0 + "/.."))
    }
    if usesKustomize, built < relevant {
      let reason =
        builds
        ? "Kustomize is missing or failed, or the application has several sources or a remote base"
        : "with more than \(Self.maximumBuilds), none is built"
      history.limits.append(
        "Only files were compared for \(relevant - built) of \(relevant) commits: \(reason).")
    }
    if let first = unread.min() {
      let more = unread.count > 1 ? " and \(unread.count - 1) more" : ""
      history.limits.append(
        "The search skipped submodules and files over \(Self.maximumFileBytes >> 20) MiB: \(first)\(more)."
      )
    }
    return history
  }

  /// - Parameter objects: Those of the application that was rehearsed.
  package func unrehearsedChanges(
    of commits: [GitCommit], in history: BranchHistory, besides objects: [ManifestName]
  ) async throws -> UnrehearsedChanges {
    let files = commits.flatMap { history.files[$0.hash] ?? [] }
    let contents = try await texts(of: files.map(\.file))
    var changes = UnrehearsedChanges()
    changes.unreadFiles = Set(commits.flatMap { history.unreadFiles[$0.hash] ?? [] })
    for (file, scope) in files {
      // Each file stands alone, because a manifest that moves can change its application.
      let edits = Self.edits(in: [file], contents)
      if edits.contains(where: { $0.mayAffectOtherData(in: scope, besides: objects) }) {
        changes.removingFiles.insert(file.path)
      }
      guard scope != .own else { continue }
      if file.isUnread(in: contents) { changes.unreadFiles.insert(file.path) }
      if !edits.isEmpty { changes.otherFiles.insert(file.path) }
    }
    return changes
  }

  private static func edits(in files: [ChangedFile], _ contents: [String: String]) -> [SourceEdit] {
    SourceEdit.all(
      in: files.filter { !$0.isUnread(in: contents) }
        .map { ($0.path, contents[$0.old], contents[$0.new]) })
  }

  /// Returns some paths with the bases, components and local charts that they lead to, and the
  /// index files among them.
  private func paths(readFrom start: [String], at commit: String) async throws
    -> (reach: Set<String>, indexes: [String])
  {
    var indexes: [(path: String, id: String)] = []
    for entry in try await git.lines("ls-tree", "-r", "-z", commit) {
      let parts = entry.split(separator: "\t", maxSplits: 1)
      guard parts.count == 2, Self.indexFiles.contains(parts[1].split(separator: "/").last ?? ""),
        let id = parts[0].split(separator: " ").last
      else { continue }
      indexes.append((String(parts[1]), String(id)))
    }
    var (reach, read) = (Set(start.map(Self.normalized)), [String]())
    while true {
      let split = indexes.partition { Self.path($0.path, isIn: reach) }
      let found = Array(indexes[split...])
      guard !found.isEmpty else { return (reach, read) }
      read += found.map(\.path)
      indexes.removeLast(found.count)
      let contents = try await texts(found.map(\.id))
      for (path, id) in found {
        let words = (contents[id] ?? "").split { $0.isWhitespace || "\"',[]{}=".contains($0) }
        for word in words.map({ $0.trimmingPrefix("file://") }) where word.contains("..") {
          reach.insert(Self.normalized("\(path)/../\(word)"))
        }
      }
    }
  }

  private static func path(_ path: String, isIn reach: Set<String>) -> Bool {
    let parts = path.split(separator: "/")
    return (0...parts.count).contains { reach.contains(parts.prefix($0).joined(separator: "/")) }
  }

  static func normalized(_ path: String) -> String {
    path.split(separator: "/").reduce(into: [Substring]()) { parts, part in
      if part == ".." { _ = parts.popLast() } else if part != "." { parts.append(part) }
    }.joined(separator: "/")
  }

  private func texts(of files: [ChangedFile]) async throws -> [String: String] {
    try await texts(files.flatMap(\.ids))
  }

  /// Returns the contents of files by ID.
  private func texts(_ ids: [String]) async throws -> [String: String] {
    func input(_ ids: some Sequence<String>) -> String { ids.map { $0 + "\n" }.joined() }
    let sizes = try await git.lines(["cat-file", "--batch-check"], input: input(Set(ids)))
      .map { $0.split(separator: " ") }.compactMap { words -> (id: String, size: Int)? in
        guard words.count == 3, words[1] == "blob", let size = Int(words[2]),
          size <= Self.maximumFileBytes
        else { return nil }
        return (String(words[0]), size)
      }
    guard sizes.map(\.size).reduce(0, +) <= Self.maximumBytes else {
      throw GitError("the commits change more than \(Self.maximumBytes >> 20) MiB of files")
    }
    // Each content follows a header line, and precedes a line break.
    var rest = try await git.bytes(["cat-file", "--batch"], input: input(sizes.map(\.id)))[...]
    var contents: [String: String] = [:]
    for (id, size) in sizes {
      rest = rest.drop { $0 != 10 }.dropFirst()
      contents[id] = String(decoding: rest.prefix(size), as: UTF8.self)
      rest = rest.dropFirst(size + 1)
    }
    return contents
  }
}
