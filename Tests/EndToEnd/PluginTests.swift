import Foundation
import Testing

@Suite struct PluginTests {
  @Test(
    .enabled(
      if: ClusterTests.hasRuntime && PythonClients() != nil
        && Shell().run(["which", "busybox", "losetup"]).status == 0,
      "needs root, containerd, busybox, losetup and the Python clients that tools/test installs"))
  func volumesAndDevicesSurviveFaultsOfNodesKubeletsAndDrivers() throws {
    let clients = try #require(PythonClients())
    let repository = FileManager.default.currentDirectoryPath
    let binary = ProcessInfo.processInfo.environment["TAFFRAIL_BINARY"]
    let result = Shell().run(
      [
        clients.python, "-B", repository + "/Tests/EndToEnd/Plugins/run.py",
        binary ?? repository + "/.build/release/taffrail",
      ], timeoutSeconds: 1_200)
    print(result.output)
    result.expect("All checks passed.")
  }
}
