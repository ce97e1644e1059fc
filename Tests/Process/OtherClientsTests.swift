import Testing

@testable import ClusterHarness

/// Runs the scripts in `Clients`, which reach the API with other TLS and HTTP stacks than kubectl's.
@Suite(
  .needsRunner,
  .enabled(
    if: ["python3", "openssl", "curl"].allSatisfy(Command.exists), "needs python3, openssl and curl"
  ))
struct OtherClientsTests {
  @Test(
    .enabled(
      if: ["node", "nginx", "haproxy"].allSatisfy(Command.exists), "needs node, nginx and haproxy"))
  func otherClientsAndProxiesWork() async throws { try await run("clients") }

  @Test(arguments: ["sessions", "issuer", "files"])
  func scriptPasses(name: String) async throws { try await run(name) }

  private func run(_ name: String) async throws {
    try await runScript("Process/Clients/test_\(name).py").expect("OK", status: 0)
  }
}
