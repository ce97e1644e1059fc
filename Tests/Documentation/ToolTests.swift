import ChildProcesses
import Foundation
import TestSupport
import Testing

/// Checks the scripts that decide whether a change passes.
struct ToolTests {
  private func bash(_ script: String, _ arguments: String...) throws -> ChildProcess.Result {
    try ChildProcess.run(
      ["bash", "-c", script, Repository.root.path] + arguments, joinsErrors: true)
  }

  @Test(arguments: [("Store", 0), ("API", 0), ("Server", 1)])
  func aModuleMayNotImportALaterGroup(group: String, status: Int) throws {
    let manifest = """
      {"targets": [
        {"name": "A", "path": "Sources/API/A", "dependencies": [{"byName": ["B", null]}]},
        {"name": "B", "path": "Sources/\(group)/B", "dependencies": []}]}
      """
    let result = try bash(#""$0/tools/check-imports" <<<"$1""#, manifest)
    #expect(Int(result.exit.status) == status, "\(result.outputText)")
    #expect(result.outputText.contains("depends on B") == (status != 0))
  }

  @Test(arguments: [("YAMLDocument", 0), ("Other", 1)])
  func onlyOneModuleMayParseYAML(name: String, status: Int) throws {
    let manifest = """
      {"targets": [{"name": "\(name)", "path": "Sources/API/A",
        "dependencies": [{"product": ["Yams", "Yams", null, null]}]}]}
      """
    let result = try bash(#""$0/tools/check-imports" <<<"$1""#, manifest)
    #expect(Int(result.exit.status) == status, "\(result.outputText)")
    #expect(result.outputText.contains("use YAMLDocument") == (status != 0))
  }

  @Test(arguments: [("byName", 0), ("target", 1)])
  func anIndirectDependencyMayNotBeImported(kind: String, status: Int) throws {
    let manifest = """
      {"targets": [{"name": "A", "path": "Sources/Support/ComponentHealth",
        "dependencies": [{"\(kind)": ["JSONDocument", null]}]}]}
      """
    let result = try bash(#""$0/tools/check-imports" <<<"$1""#, manifest)
    #expect(Int(result.exit.status) == status, "\(result.outputText)")
    #expect(result.outputText.contains("imports JSONDocument") == (status != 0))
  }

  @Test func theAPIImporterPassesItsTests() throws {
    let result = try bash(#"cd "$0/tools" && python3 -B -m unittest api_import.tests.test_command"#)
    #expect(Int(result.exit.status) == 0, "\(result.outputText)")
  }

  @Test func theSeedsFollowFromTheSourcesAlone() throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let script = #"""
      source "$0/tools/lib.sh"
      for root in "$1"/{one-a,two-a,three-b}; do
        mkdir -p "$root/Sources" && echo "${root##*-}" >"$root/Sources/A.swift" && first_new_seed
      done
      """#
    let seeds = try bash(script, directory.path).outputText.split(separator: "\n")
      .compactMap { UInt64($0) }
    try #require(seeds.count == 3)
    #expect(seeds[0] == seeds[1] && seeds[1] != seeds[2])
  }

  @Test func aResultCountsOnlyForTheSourcesThatItRanOn() throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let script = #"""
      source "$0/tools/lib.sh"; source "$0/tools/testing/results.sh"
      root=$1; cd "$root"; mkdir -p Sources tools/{build,packaging}; touch Package.swift tools/package
      check_inputs() { echo $1; }; touch a b c
      passed() { open_results; for name in a b c; do has_passed $name && printf $name; done; echo .; }
      open_results; record_check a true; record_check b false; passed
      (record_check c touch Sources/New.swift) 2>/dev/null; passed
      rm Sources/New.swift; echo 1 >b; passed
      check_a() { false; }; passed; unset -f check_a
      echo 1 >a; passed
      """#
    #expect(try bash(script, directory.path).outputText == "a.\n.\na.\n.\n.\n")
  }

  private static let outputs: [(line: String, skipNothing: String, status: Int)] = [
    ("➜ Test a() skipped: \"needs helm\"", "1", 1), ("➜ Suite S skipped.", "1", 1),
    ("➜ Test a() skipped.", "", 0), ("✔ Test skipped() passed after 1 seconds.", "1", 0),
  ]

  /// Takes an index, so that the lines do not appear in the output of this run.
  @Test(arguments: 0..<4) func aSkippedTestFailsInCI(index: Int) throws {
    let example = Self.outputs[index]
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let log = directory.path + "/log"
    try (example.line + "\n").write(toFile: log, atomically: true, encoding: .utf8)
    let script = #"source "$0/tools/lib.sh"; TAFFRAIL_SKIP_NOTHING=$2 summarize_tests "$1""#
    #expect(Int(try bash(script, log, example.skipNothing).exit.status) == example.status)
  }

  @Test func theSummaryNamesTheFailedCheckOfALongScript() throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let log = directory.path + "/log"
    let lines =
      ["✘ Test a() recorded an issue"] + Array(repeating: "  passed", count: 50)
      + ["  FAILED: the pod runs", "  its diagnosis", "✘ Test a() failed"]
    try lines.joined(separator: "\n").write(toFile: log, atomically: true, encoding: .utf8)
    let summary = try bash(#"source "$0/tools/lib.sh"; summarize_tests "$1""#, log).outputText
    #expect(summary.hasSuffix("  FAILED: the pod runs\n  its diagnosis\n"))
  }
}
