import ArgumentParser
import HostEnrollment
import TestSupport
import Testing

@testable import Commands
@testable import HostAgent

struct OptionsFileTests {
  private func withFile<Value>(_ text: String, _ body: (String) throws -> Value) throws -> Value {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    try text.write(toFile: directory.path + "/f", atomically: true, encoding: .utf8)
    return try body(directory.path + "/f")
  }

  /// Returns the arguments that a file adds to `line`.
  private func added(_ yaml: String, to line: String) throws -> [String] {
    let words = line.split(separator: " ").map(String.init)
    return try withFile(yaml) { path in
      let all = try OptionsFile.expand(words + ["--options-file", path]) { _ in }
      return Array(all.dropFirst().dropLast(words.count + 1))
    }
  }

  @Test(arguments: [
    ("", "init", ""), ("no-node: yes\nno-start: false", "init", "--no-node"),
    ("api-port: 7443 # x\nsan: [a, b]", "init", "--api-port=7443 --san=a --san=b"),
    ("san: [a, b]\nname: x", "init --san=c", "--name=x"),
    ("controllers: [-job, -ttl]", "init", "--controllers=-job,-ttl"),
    (
      "set:\n  drills: true\n  backups: {keep: 2}", "init", "--set=drills=true --set=backups.keep=2"
    ),
    ("set: [a=1, b=2]", "init --set a=3", "--set=b=2"),
    ("set: {audit.logPath: a}", "init --audit-log-path -", ""),
    ("token: a", "init --token-file b", ""), ("token-file: a", "init --token b", ""),
    ("url: https://a\nserver: true\npod-range: b", "join --name n", "https://a --server"),
    ("url: https://a", "join -y https://b", ""), ("url: https://a\nserver: true", "init", ""),
    ("---\n---\nname: a\n---\n", "init", "--name=a"), ("name: a\n...\n", "init", "--name=a"),
    ("name: 010\ntoken: 1e3", "init", "--name=010 --token=1e3"),
    ("set: {backups.interval: off}", "init", "--set=backups.interval=off"),
    (
      "node-label: {on: 1.10, d: 2001-01-01}", "init",
      "--node-label=on=1.10 --node-label=d=2001-01-01"
    ),
    ("name: !!str ~\nno-node: !!bool 'on'", "init", "--name=~ --no-node"),
    ("<<: {name: a, san: &s [b]}\nname: c", "init", "--name=c --san=b"),
    (#"name: "a\'b""#, "init", "--name=a'b"), ("san: [fd00::]", "init", "--san=fd00::"),
  ])
  func keysBecomeArgumentsThatTheCommandLineOverrides(yaml: String, line: String, expected: String)
    throws
  {
    #expect(try added(yaml, to: line).joined(separator: " ") == expected)
  }

  @Test(arguments: [
    ("name: a\n\nadress: b", "f:3: adress: unknown key; did you mean address?"),
    ("tls-san: [a]", "`taffrail init --san NAME` (here, the key san)"),
    ("server: https://a", "f:1: server: must be true or false; the key of the server's URL is url"),
    ("nodePortRange: 1-2", "under the key set"), ("name: [a]", "not a list"),
    ("name:", "has no value"), ("url: --yes", "a dash"),
    ("name: a\nname: b", "line 2"),
    ("- a", "one mapping"), ("name: a\n---\nname: b", "one mapping"), ("name: [", "invalid YAML"),
    ("options-file: a", "unknown key"),
  ])
  func errorsNameTheirLineAndRemedy(yaml: String, expected: String) {
    let error = #expect(throws: (any Error).self) { try added(yaml, to: "init") }
    #expect(error.map { "\($0)" }?.contains(expected) == true, "\(error.map { "\($0)" } ?? "")")
  }

  @Test func anIgnoredTagIsAWarningWithoutTheValue() throws {
    var notes: [String] = []
    _ = try withFile("name: a\ntoken: !hunter2") {
      try OptionsFile.expand(["init", "--options-file", $0]) { notes.append($0) }
    }
    #expect(notes.map { $0.contains("line 2: a YAML tag") && !$0.contains("hunter") } == [true])
  }

  @Test func theParserAcceptsAnExpandedFile() throws {
    let yaml = "url: https://a\nserver: true\nwait: 5m\nname: a=b\nnode-label: {x: z}"
    let join =
      try withFile(yaml) {
        try Taffrail.parse(commandLine: ["join", "--options-file", $0, "--wait", "1m"]) { _ in }
      } as? JoinCommand
    #expect(join?.url == "https://a" && join?.server == true && join?.wait == "1m")
    #expect(join?.host.name == "a=b" && join?.node.nodeLabel == ["x=z"])
  }

  @Test func tokensComeFromFilesAndTheEnvironmentAndMustDiffer() throws {
    let (server, worker) = (Secrets.generate(), Secrets.generate())
    let environment = ["TAFFRAIL_WORKER_TOKEN": worker]
    let records = try withFile(server + "\n") {
      try TokenOptions.parse(["--token-file", $0])
        .records(lifetimeSeconds: nil, environment: environment)
    }
    #expect(records.map(\.role) == [.server, .worker])
    let none = try TokenOptions.parse([])
    #expect(try none.joining(asServer: false, environment: environment).id == records.last?.id)
    #expect(throws: ValidationError.self) {
      try none.joining(asServer: true, environment: environment)
    }
    #expect(throws: ValidationError.self) {
      try TokenOptions.parse(["--token", worker])
        .records(lifetimeSeconds: nil, environment: environment)
    }
    let leftOver = ["TAFFRAIL_TOKEN": JoinToken(pin: Secrets.generate()).text]
    #expect(try none.records(lifetimeSeconds: nil, environment: leftOver).isEmpty)
  }
}
