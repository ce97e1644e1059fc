import Foundation
import Testing

struct HelpTests {
  @Test func developmentSubcommandsHaveTheirOwnGroup() async throws {
    let end = try await ServerProcess(["--help"]).ended()
    end.expect(status: 0)
    #expect(
      Self.subcommands(under: "DEVELOPMENT SUBCOMMANDS:", in: end.output)
        == ["bench", "simulate", "torture", "fuzz-api", "fuzz-store"])
    let main = Set(Self.subcommands(under: "SUBCOMMANDS:", in: end.output))
    #expect(main.isSuperset(of: ["up", "down", "cluster", "log", "backup", "server", "kubelet"]))
    #expect(main.isDisjoint(with: ["bench", "simulate", "torture", "fuzz-api", "fuzz-store"]))
  }

  /// Returns the subcommand names listed between `heading` and the next blank line.
  private static func subcommands(under heading: String, in help: String) -> [String] {
    help.components(separatedBy: "\n").drop { $0 != heading }.dropFirst()
      .prefix { !$0.isEmpty }
      .filter { !$0.hasPrefix("   ") }
      .compactMap { $0.split(separator: " ").first.map(String.init) }
  }
}
