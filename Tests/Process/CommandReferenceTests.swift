import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct CommandReferenceTests {
  @Test func thePageMatchesTheHelp() async throws {
    let script = #""$0" --experimental-dump-help | "$1" | diff "$2" -"#
    let end = try await ServerProcess(command: [
      "sh", "-c", script, try TaffrailBinary.path(),
      Repository.path("tools/packaging/command-reference"),
      Repository.path("Docs/reference/commands.md"),
    ]).ended()
    #expect(
      end.exit == .exited(0), "Regenerate the page with the command in its first line: \(end)")
  }
}
