import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Commands show the parts of a file that they ignore. Each fails before it contacts a cluster.
@Suite(.needsRunner) struct YAMLWarningTests {
  private static let object: String = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"

  @Test(arguments: [
    ("check --kubeconfig FILE", "users: []\nusers: []", #"line 2: duplicate key "users""#),
    ("check --kubeconfig FILE", "users: []\n---\nusers: []", "line 3: the text after the first"),
    ("plan -f FILE --kubeconfig /dev/null", object + "data: {a: b, a: c}", "line 4: duplicate key"),
  ])
  func aWarningNamesTheFileAndTheLine(command: String, text: String, warning: String) async throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let path = directory.path + "/file.yaml"
    try text.write(toFile: path, atomically: true, encoding: .utf8)
    let arguments = command.split(separator: " ").map { $0 == "FILE" ? path : String($0) }
    try await runTaffrail(arguments, environment: ["TAFFRAIL_HOME": directory.path])
      .expect("warning: \(path): \(warning)", status: 1)
  }
}
