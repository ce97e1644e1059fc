import Testing

@testable import ClusterHarness

/// Checks the scripts that build Taffrail and run its tests.
@Suite(.needsRunner) struct ToolingTests {
  @Test func theBuildCacheIsReusedAndNeverStale() async throws {
    try await runScript("EndToEnd/Tooling/build-cache").expect("All checks passed.", status: 0)
  }

  @Test func theSiteStoresEveryCertificateAndRanksItsHosts() async throws {
    try await runScript("EndToEnd/Host/site-examples.py").expect("\nOK", status: 0)
  }

  @Test func aTwinTestExcusesOnlyUpstreamsRaces() async throws {
    try await runScript("EndToEnd/Tooling/test_twins.py").expect("\nOK", status: 0)
  }

  @Test func theSoakTellsLeaksFromNoise() async throws {
    try await runScript("EndToEnd/Soak/test_growth.py").expect("\nOK", status: 0)
  }

  @Test(.enabled(if: PrivateNetwork.isAvailable, "needs root"))
  func theRunnerLimitsAndIsolatesItsJobs() async throws {
    try await runScript("EndToEnd/Tooling/test_runner.py").expect("\nOK", status: 0)
  }

  @Test(.needsRuntime(and: "busybox"))
  func everyBlockOfTheReadmeWorksInOrder() async throws {
    try await runScript("EndToEnd/Tooling/readme", ["containers", "hollow"])
      .expect("All checks passed.", status: 0)
  }

  @Test(.enabled(if: Shell().run(["which", "apt-get"]).status == 0, "needs apt-get"))
  func aMissingKubectlIsInstalledAndNoOtherIsShadowed() async throws {
    try await runScript("EndToEnd/Tooling/kubectl").expect("All checks passed.", status: 0)
  }
}
