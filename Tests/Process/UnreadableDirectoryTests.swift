import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Commands report a directory that the user may not read, instead of taking it for an empty one.
@Suite(
  .needsRunner, .enabled(if: geteuid() != 0 || Command.exists("setpriv"), "root needs setpriv"))
struct UnreadableDirectoryTests {
  private static let clusterCommands: [String] = [
    "up", "down", "down --wipe", "status", "log list", "log verify", "why pods/a/b", "check",
    "revert 5", "ui", "fork", "backup file.backup", "backup list", "kubeconfig create --user a",
    "cluster kill-leader", "cluster recover", "cluster restore --from file.backup",
    "secrets status", "images list",
  ]

  private let directory: TemporaryDirectory

  /// Adds `~/.kube/config`, whose error appears if a command goes on to that cluster.
  init() throws {
    directory = try TemporaryDirectory()
    try create(".kube")
    try write("kind: Config\n", to: ".kube/config")
  }

  private func create(_ name: String) throws {
    try FileManager.default.createDirectory(
      atPath: "\(directory.path)/\(name)", withIntermediateDirectories: true)
  }

  private func write(_ text: String, to name: String) throws {
    try text.write(toFile: "\(directory.path)/\(name)", atomically: false, encoding: .utf8)
  }

  /// Runs a command in the test's directory. Root runs it without the capabilities that override
  /// file permissions.
  private func run(_ command: String, _ variables: [String] = []) throws -> ProcessEnd {
    let drop = geteuid() == 0 ? ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] : []
    let environment =
      ["env", "-C", directory.path, "-u", "KUBECONFIG", "-u", "TAFFRAIL_HOME"]
      + ["HOME=\(directory.path)"] + variables
    return try Command.run(
      drop + environment + [TaffrailBinary.path()] + command.components(separatedBy: " "))
  }

  /// Expects each command to fail and name the directory `name`, which has no permissions.
  private func expectDenial(of name: String, by commands: [String], _ variables: [String] = [])
    throws
  {
    try create(name)
    let path = "\(directory.path)/\(name)"
    try #require(chmod(path, 0) == 0)
    defer { chmod(path, 0o700) }
    let message =
      "\(name): permission denied: this user may not read the directory; change its permissions"
    for command in commands {
      let end = try run(command, variables)
      #expect(end.status == 1 && end.output.contains(message), "\(command): \(end)")
    }
  }

  @Test func theDirectoryOfTheBuiltInConfiguration() throws {
    try expectDenial(of: ".taffrail", by: Self.clusterCommands)
  }

  @Test(arguments: [".taffrail", ".taffrail/run"])
  func theDirectoryOfAConfigurationFile(name: String) throws {
    try write(try run("config print").output, to: "cluster.conf")
    try expectDenial(of: name, by: Self.clusterCommands)
  }

  @Test func aDirectoryAboveTaffrailHome() throws {
    try expectDenial(
      of: "locked", by: Self.clusterCommands + ["token list", "token create", "run", "reset"],
      ["TAFFRAIL_HOME=\(directory.path)/locked/home"])
  }

  @Test(arguments: ["locked", "locked/inner"])
  func aPathInAnArgument(path: String) throws {
    let commands = [
      "status --config", "down --config", "status --kubeconfig", "log list --data",
      "log verify --data", "check --kubeconfig .kube/config --data", "check --backup",
      "record --data", "backup file.backup --data", "backup list", "backup verify",
    ]
    try expectDenial(of: "locked", by: commands.map { "\($0) \(path)" })
  }

  @Test func anUnreadableFileInKubeconfigIsNotSkipped() throws {
    try expectDenial(
      of: "locked", by: ["status", "check", "record --data recording"],
      ["KUBECONFIG=locked/config:.kube/config"])
  }

  @Test func aNamedKubeconfigNeedsNoDataDirectory() throws {
    try create(".taffrail")
    try #require(chmod("\(directory.path)/.taffrail", 0) == 0)
    defer { chmod("\(directory.path)/.taffrail", 0o700) }
    for end in [
      try run("status --kubeconfig .kube/config"), try run("check", ["KUBECONFIG=.kube/config"]),
    ] {
      #expect(end.output.contains(".kube/config") && !end.output.contains("denied"), "\(end)")
    }
  }

  @Test func aMissingDirectoryIsStillReportedAsMissing() throws {
    try run("down").expect("There is no cluster", status: 0)
    try run("log list --data missing").expect("missing does not exist")
  }
}
