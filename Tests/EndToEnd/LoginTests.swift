import Foundation
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct LoginTests {
  @Test(
    .enabled(
      if: PythonClients() != nil, "needs kubectl, and the Python clients that tools/test installs"))
  func usersOfAnOIDCProviderLogInAndAreAudited() async throws {
    let python = try #require(PythonClients()).python
    try await runScript("EndToEnd/Clients/login.py", [TaffrailBinary.path()], python: python)
      .expect("All checks passed.", status: 0)
  }
}
