import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// The failures of background tasks, as `status`, `check` and the metric show them.
@Suite(.needsRunner) struct ServerHealthTests {
  @Test func anUnreachableIssuerAndAnUnwritableAuditLogShowUntilTheyAreCorrected() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 75, in: folder)
      let (file, logs) = (folder.path + "/oidc.yaml", folder.path + "/audit")
      let header = "apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\n"
      let issuer = """
        jwt:
        - issuer: {url: "https://127.0.0.1:\(try FreePorts.find(1)[0])", audiences: [a]}
          claimMappings: {username: {claim: sub, prefix: ""}}
        """
      try (header + issuer).write(toFile: file, atomically: true, encoding: .utf8)
      try await host.initialize(
        "--set", "authenticationConfig=\(file)", "--set", "audit.logPath=\(logs)/log")
      try "not a directory".write(toFile: logs, atomically: true, encoding: .utf8)
      running.append(try host.start())
      try await host.client().untilReady(running[0])

      func failed() async throws -> [String] {
        try await host.client().get("/metrics").body
          .matches(of: /\ntaffrail_component_failed\{component="(\w+)"\} 1/).map { String($0.1) }
      }
      try await eventually("both are reported") { try await failed() == ["Audit", "OIDC"] }
      try await host.taffrail(["status"])
        .expect(
          "replica 1: cannot fetch the keys", "check the issuer", "audit log does not", status: 0)
      let json = try JSONValue(parsing: await host.taffrail(["status", "-o", "json"]).output)
      let values = json["replicas"]?[0]?["health"]?.arrayValue ?? []
      // A busy machine may also have a slow disk.
      #expect(values.map { $0["component"] }.filter { $0 != "SlowDisk" } == ["Audit", "OIDC"])
      try await eventually("check finds both") {
        let end = try await host.taffrail(["check", "-A"])
        return end.status == 2 && end.output.contains("2 faults")
      }
      try await host.taffrail(["check", "-n", "default"]).expect("no fault found", status: 0)

      try header.write(toFile: file, atomically: true, encoding: .utf8)
      try FileManager.default.removeItem(atPath: logs)
      try await eventually("both have recovered") {
        try await failed().isEmpty ? try await host.taffrail(["check", "-A"]).status == 0 : false
      }
    }
  }

  @Test(.enabled(if: Command.exists("clang"))) func aSlowDiskIsAWarningWhileItLasts() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 76, in: folder)
      let (flag, library) = (folder.path + "/slow", folder.path + "/slow.so")
      try """
      #include <sys/syscall.h>
      #include <unistd.h>
      int fdatasync(int fd) {
        if (access("\(flag)", F_OK) == 0) usleep(400000);
        while (access("\(flag).stall", F_OK) == 0) usleep(10000);
        return syscall(SYS_fdatasync, fd);
      }
      """.write(toFile: library + ".c", atomically: true, encoding: .utf8)
      try await ServerProcess(command: ["clang", "-shared", "-fPIC", "-o", library, library + ".c"])
        .ended().expect(status: 0)
      try await host.initialize()
      running.append(
        try ServerProcess(
          ["run"], environment: ["TAFFRAIL_HOME": host.home, "LD_PRELOAD": library]))
      try await host.client().untilReady(running[0])

      // Only writes measure the disk.
      @Sendable func write(_ client: APIClient) async throws {
        var written = Acknowledged()
        try await written.write(to: client)
      }
      let client = host.client()
      func report(_ command: String) async throws -> Int? {
        try await write(client)
        let end = try await host.taffrail([command])
        let match = end.output.firstMatch(of: /server 1 \(one\) takes (\d+) ms to sync its log/)
        if match != nil { end.expect(status: 0) }
        return match.flatMap { Int($0.1) }
      }
      func seconds() async throws -> Double? {
        try await write(client)
        return try await client.get("/metrics").body
          .firstMatch(of: /\ntaffrail_server_slow_seconds\{component="SlowDisk",server="1"\} (\S+)/)
          .flatMap { Double($0.1) }
      }
      try "".write(toFile: flag, atomically: true, encoding: .utf8)
      try await eventually("the metric has the sync time") { try await seconds() ?? 0 >= 0.3 }
      for command in ["status", "check"] {
        try await eventually("\(command) names the server") {
          try await report(command) ?? 0 >= 300
        }
      }
      try "".write(toFile: flag + ".stall", atomically: true, encoding: .utf8)
      let stalled = Task { try? await write(client) }
      for (command, text, status) in [
        (["status"], "no write commits", 1), (["check"], "No quorum", 2),
        (["check", "--kubeconfig", host.home + "/kubeconfig"], "No quorum", 2),
      ] {
        try await eventually("\(command) fails while the disk stalls") {
          let end = try await host.taffrail(command)
          return end.status == status && end.output.contains(text)
        }
      }
      try FileManager.default.removeItem(atPath: flag + ".stall")
      try FileManager.default.removeItem(atPath: flag)
      _ = await stalled.value
      try await eventually("the metric is 0") { try await seconds() == 0 }
      try await eventually("the warning has ended") {
        let end = try await host.taffrail(["check"])
        return end.status == 0 && !end.output.contains("to sync its log")
      }
    }
  }
}
