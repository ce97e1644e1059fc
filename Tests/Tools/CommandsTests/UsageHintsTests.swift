import ArgumentParser
import ClusterConfiguration
import Foundation
import Testing

@testable import Commands

struct UsageHintsTests {
  @Test(arguments: [
    ("inti", "did you mean `taffrail init`?"), ("help inti", "`taffrail init`"),
    ("cluster stauts --json", "`taffrail status`"),
    ("cluster why", "did you mean `taffrail why`?"),
    ("token crate", "`taffrail token create`"), ("revret", "`taffrail revert`"),
    ("blame", "`taffrail log blame`"), ("log zzzzzzzz", "it has list, "),
    ("agent --help", "`taffrail join URL"), ("zzzzzzzz", "it has init, token, "),
    ("etcd-snapshot ls", "use `taffrail backup list`"), ("token rotate", "`taffrail token delete"),
    ("server --cluster-init", "use `taffrail init`"),
    ("server --node-label a=b", "`taffrail init --node-label`"),
    ("init --tls-san=a --cluster-cidr b", "`taffrail init --pod-range"),
    ("join https://a --node-name b", "`taffrail join --name"),
    ("init --disable traefik,servicelb", "loadBalancer=false"),
  ])
  func aRejectedWordGetsASuggestion(line: String, expected: String) {
    let error = #expect(throws: UsageError.self) {
      try Taffrail.parse(commandLine: line.components(separatedBy: " ")) { _ in }
    }
    #expect(error?.description.contains(expected) == true, "\(error?.description ?? "")")
  }

  @Test(arguments: ["help init", "token revoke abcdef", "backup file.backup", "init --disable dns"])
  func aValidLineIsAccepted(line: String) throws {
    _ = try Taffrail.parse(commandLine: line.components(separatedBy: " ")) { _ in }
  }

  @Test(arguments: [("log", "why pods/a/b"), ("log", "revert --change 5"), ("cluster", "status")])
  func aShortFormSelectsTheSameCommand(parent: String, line: String) throws {
    let words = line.components(separatedBy: " ")
    let short = try Taffrail.parse(commandLine: words) { _ in }
    let long = try Taffrail.parse(commandLine: [parent] + words) { _ in }
    #expect(type(of: short) == type(of: long) && type(of: short)._commandName == words[0])
  }

  @Test func everySuggestedCommandFlagAndSettingExists() throws {
    let tables = [K3sEquivalents.commands, K3sEquivalents.flags, K3sEquivalents.components]
    let quoted = Set(tables.flatMap(\.values).flatMap { $0.components(separatedBy: "`") })
      .filter { $0.hasPrefix("taffrail ") }
    #expect(quoted.count > 40)
    var cache: [String: [ArgumentDeclaration]] = [:]
    for line in quoted where !line.contains("--generate-completion-script") {
      var words = line.components(separatedBy: " ").dropFirst()
      var command: any ParsableCommand.Type = Taffrail.self
      while let next = words.first.flatMap({ command.subcommand(named: $0) }) {
        (command, words) = (next, words.dropFirst())
      }
      // Any other word is a flag or an uppercase placeholder.
      #expect(words.first?.first?.isLowercase != true, "\(line)")
      let declarations = cache["\(command)"] ?? command.declarations
      cache["\(command)"] = declarations
      let given = GivenArguments(words, declarations: declarations)
      #expect(given.unknown.isEmpty, "\(line)")
      for assignment in given.values["set"] ?? [] where assignment != "KEY=VALUE" {
        #expect(ServerSettings().values.contains { assignment.hasPrefix("\($0.key)=") }, "\(line)")
      }
      if given.values["disable"] != nil || given.values["controllers"] != nil {
        _ = try command.parseAsRoot(Array(words))
      }
    }
  }
}
