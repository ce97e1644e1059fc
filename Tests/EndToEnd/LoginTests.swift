import Foundation
import Testing

struct LoginTests {
  @Test(
    .enabled(
      if: PythonClients() != nil, "needs kubectl, and the Python clients that tools/test installs"))
  func usersOfAnOIDCProviderLogInAndAreAudited() throws {
    let clients = try #require(PythonClients())
    let repository = FileManager.default.currentDirectoryPath
    let binary = ProcessInfo.processInfo.environment["TAFFRAIL_BINARY"]
    Shell().run(
      [
        clients.python, "-B", repository + "/Tests/EndToEnd/Clients/login.py",
        binary ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 300
    ).expect("All checks passed.")
  }
}
