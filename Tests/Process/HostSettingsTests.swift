import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// The settings of a cluster of hosts, as `init`, `backup verify` and `cluster status` treat them.
@Suite(.needsRunner) struct HostSettingsTests {
  private static let path: String = "/api/v1/namespaces/kube-system/configmaps/taffrail-cluster"

  @Test func aRepeatedInitFailsUnlessItsSettingsAreInEffect() async throws {
    let folder = try TemporaryDirectory()
    let host = try LoopbackHost("one", 115, in: folder)
    try await host.initialize("--set", "drills=true")
    let table: [([String], Int32)] = [
      ([], 0), (["--set", "drills=true"], 0), (["--controllers", "none"], 0),
      (["--set", "drills=false"], 1), (["--controllers", "all"], 1),
      (["--pod-range", "10.9.0.0/16"], 1),
    ]
    for (flags, status) in table {
      try await host.taffrail(["init"] + host.options + flags).expect(status: status)
    }
  }

  @Test func statusNamesAnUnusableFileBeforeARestartNeedsIt() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 116, in: folder)
      try await host.initialize("--service-range", "10.43.0.0/16")
      running.append(try host.start())
      try await host.client().untilReady(running[0])
      try await eventually { try await host.client().get(Self.path).status == 200 }
      let text = """
        serviceRange: 10.43.0.0/16
        authenticationConfig: oidc.yaml
        audit: {policyFile: policy.yaml}
        backups: {passphraseFile: passphrase}
        """
      let patch: JSONValue = ["data": ["cluster.conf": .string(text)]]
      let response = try await host.client().request(
        "PATCH", Self.path, body: patch.serialized(), contentType: "application/merge-patch+json")
      #expect(response.status == 200, "\(response)")
      func named() async throws -> [String] {
        let status = try await host.taffrail(["cluster", "status"]).output
        return ["oidc.yaml", "policy.yaml", "/passphrase"].filter { status.contains($0) }
      }
      try await eventually("all files are named") { try await named().count == 3 }
      try "sesame".write(toFile: host.home + "/passphrase", atomically: true, encoding: .utf8)
      try await eventually("the passphrase is found") { try await named().count == 2 }

      let file = folder.path + "/file.backup"
      try await host.taffrail(["backup", file]).expect(status: 0)
      try await host.taffrail(["backup", "verify", file]).expect("good", status: 0)
      try await host.taffrail(["backup", "verify", file, "--service-range", "10.96.0.0/16"])
        .expect("service range starts at 10.43.0.1")
      try await host.taffrail(["backup", "verify", file, "--set", "backups.s3.url=s3://b/p"])
        .expect("requires backups.s3.endpoint")
    }
  }
}
