import ClusterMessages
import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct VersionTests {
  private static let profile: String? = ProcessInfo.processInfo.environment["TAFFRAIL_PROFILE"]

  @Test(.enabled(if: profile != nil, "tools/test names the build"))
  func onlyAQuickBuildIsCalledUnoptimizedAndCannotBePackaged() async throws {
    let line = try await runTaffrail(["--version"]).output
    #expect(line.hasSuffix(" unoptimized\n") == (Self.profile == "quick"), "\(line)")
    guard Self.profile == "quick" else { return }
    try Command.run([Repository.path("tools/package"), "--binary", TaffrailBinary.path()])
      .expect("is unoptimized")
  }

  @Test func theExecutableAndClusterStatusNameTheSameBuild() async throws {
    let line = try await runTaffrail(["--version"]).output
    let pattern =
      #/^taffrail (\S+) \(Kubernetes [0-9.]+, commit ([0-9a-z-]+)\)(?: unoptimized)?\n$/#
    let (_, version, commit) = try #require(line.wholeMatch(of: pattern), "\(line)").output
    #expect(version == BuildVersion.release)
    let home = try ServerHome(ids: [1])
    try await home.whileRunning { client in
      let status = try await client.get("/taffrail/status").json
      #expect(status["version"] == .string(String(version)))
      #expect(status["buildCommit"] == .string(String(commit)))
      try await home.run("cluster", "status").expect("VERSION", "\(version)+\(commit)", status: 0)
    }
  }
}
