/// The version of this source tree, and the commit that an executable was built from.
public struct BuildVersion: Sendable, Hashable {
  /// The version of the release. It changes with every release.
  public static let release: String = "0.7.0"

  /// Abbreviated, with `-dirty` after uncommitted changes; `unknown` if the build had no commit.
  public var commit: String

  public init(commit: String = "unknown") { self.commit = commit }

  /// Adds `version` and `buildCommit` to a `/taffrail/status` response.
  public func adding(to status: ServerStatus) -> ServerStatus {
    var status = status
    status.version = Self.release
    status.buildCommit = commit
    return status
  }
}

extension ServerStatus {
  /// The server's build, such as `0.3.0+0123456789ab`; nil if it reports none.
  public var build: String? { version.map { "\($0)+\(buildCommit ?? "unknown")" } }
}
