import ChangeOwners
import ChildProcesses
import Foundation

/// A temporary repository that borrows a clone's objects. Commits are built and reverted in it.
package final class TrialRepository: Sendable {
  /// The effect of a revert on an application.
  package enum Outcome: Sendable {
    case conflicts
    case breaksBuild
    /// The edits that it takes back from the built manifests; nil if there is no build to compare.
    case applies([SourceEdit]?)
  }

  private static let buildSeconds: Int64 = 60
  private static let builders: [[String]] = [["kustomize", "build"], ["kubectl", "kustomize"]]
  /// Makes the fetch of a remote base fail: Kustomize has no flag for that, and nothing listens on
  /// port 0.
  private static let offline: [String: String] = [
    "GIT_ALLOW_PROTOCOL": "none", "HTTP_PROXY": "http://127.0.0.1:0",
    "HTTPS_PROXY": "http://127.0.0.1:0", "NO_PROXY": "", "no_proxy": "",
  ]

  private let git: Git
  /// The application's directory; nil if it has several sources.
  private let path: String?

  init(of clone: Git, _ source: GitSource) async throws {
    let directory = FileManager.default.temporaryDirectory.path + "/taffrail-git-\(UUID())"
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
    path = source.paths.count == 1 ? GitClone.normalized(source.paths[0]) : nil
    git = Git(
      directory: directory,
      environment: [
        "GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1", "GIT_AUTHOR_NAME": "trial",
        "GIT_AUTHOR_EMAIL": "trial", "GIT_COMMITTER_NAME": "trial", "GIT_COMMITTER_EMAIL": "trial",
      ])
    let format = source.to.count == 64 ? "sha256" : "sha1"
    _ = try await git.lines("init", "--quiet", "--template=", "--object-format=\(format)")
    let paths = try await clone.lines(
      "rev-parse", "--path-format=absolute", "--git-path", "objects", "--git-path", "shallow")
    for (path, copy) in zip(paths, ["objects/info/alternates", "shallow"]) {
      let content = copy == "shallow" ? FileManager.default.contents(atPath: path) : Data(path.utf8)
      try content?.write(to: URL(fileURLWithPath: "\(directory)/.git/\(copy)"))
    }
  }

  deinit { try? FileManager.default.removeItem(atPath: git.directory) }

  /// - Parameter commits: The newest first.
  package func revert(_ commits: [GitCommit], on tip: String) async throws -> Outcome {
    let before = try await manifests(at: tip)
    _ = try await git.lines("checkout", "--quiet", "--force", "--detach", tip)
    for commit in commits where try await !git.succeeds("revert", "--no-edit", commit.hash) {
      return .conflicts
    }
    guard let before else { return .applies(nil) }
    return try await manifests(at: "HEAD").map { .applies(Self.edits(from: $0, to: before)) }
      ?? .breaksBuild
  }

  /// Returns the output of Kustomize at a commit; nil if it is not installed, not used, or fails.
  func manifests(at commit: String) async throws -> String? {
    guard let path, try await git.succeeds("checkout", "--quiet", "--force", "--detach", commit)
    else { return nil }
    let directory = "\(git.directory)/\(path)"
    let files = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    guard files.contains(where: { $0.lowercased().hasPrefix("kustomization") }) else { return nil }
    // Flux builds without the restriction too. The output is only compared.
    let arguments = ["--load-restrictor=LoadRestrictionsNone", directory]
    let options = ChildProcess.Options(environment: Self.offline)
    let start = ContinuousClock.now
    let result = await OwnThread.value { () -> ChildProcess.Result? in
      for builder in Self.builders {
        let result = try? ChildProcess.run(
          builder + arguments, timeoutMilliseconds: Self.buildSeconds * 1_000, options)
        if let result { return result }
      }
      return nil
    }
    // Each further build would take as long.
    if result?.exit.status != 0, start.duration(to: .now) >= .seconds(Self.buildSeconds) {
      throw GitError("Kustomize did not build \(path) within \(Self.buildSeconds) seconds")
    }
    return result?.exit.status == 0 ? result?.outputText : nil
  }

  static func edits(from old: String, to new: String) -> [SourceEdit] {
    SourceEdit.all(in: [("", old, new)])
  }
}
