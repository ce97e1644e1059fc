import Foundation
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct HelpTests {
  private static let hidden: [String] = [
    "bench", "simulate", "torture", "fuzz-api", "fuzz-store", "supervise", "endpoint",
  ]

  @Test func theHelpGroupsTheCommandsByTask() async throws {
    let end = try await ServerProcess(["--help"]).ended()
    end.expect(status: 0)
    let headings = end.output.components(separatedBy: "\n").filter { $0.hasSuffix("SUBCOMMANDS:") }
    let groups = headings.map { Self.subcommands(under: $0, in: end.output) }
    #expect(groups.first == ["init", "token", "join", "reset"])
    #expect(groups.allSatisfy { $0.count <= 8 })
    #expect(Set(groups.joined()).isDisjoint(with: Self.hidden))
    let overview = end.output.components(separatedBy: "USAGE:")[0]
    for name in ["init", "check", "plan", "why", "revert"] {
      #expect(overview.contains("\(name)`"))
    }
  }

  @Test(arguments: hidden) func aHiddenCommandHasItsHelp(name: String) async throws {
    try await ServerProcess([name, "--help"]).ended().expect("USAGE: taffrail \(name)", status: 0)
  }

  @Test func theHelpOfInitBeginsWithTheCommonOptionsAndPointsToTheLists() async throws {
    let help = try await ServerProcess(["init", "--help"]).ended().output
    let options = help.components(separatedBy: "\n").filter { $0.hasPrefix("  --") }
    #expect(options.first?.hasPrefix("  --address") == true)
    #expect(!help.contains("garbagecollector") && !help.contains("quota.objects"))
    try await ServerProcess(["config", "controllers"]).ended()
      .expect("\ngarbagecollector\n", status: 0)
    try await ServerProcess(["config", "settings"]).ended().expect("quota.objects", status: 0)
  }

  /// Returns the subcommand names listed between `heading` and the next blank line.
  private static func subcommands(under heading: String, in help: String) -> [String] {
    help.components(separatedBy: "\n").drop { $0 != heading }.dropFirst()
      .prefix { !$0.isEmpty }
      .filter { !$0.hasPrefix("   ") }
      .compactMap { $0.split(separator: " ").first.map(String.init) }
  }
}
