import Testing

@testable import ClusterHarness

@Suite(
  .needsRunner,
  .enabled(if: ["kubectl", "python3"].allSatisfy(Command.exists), "needs kubectl and Python"))
struct IncidentTests {
  @Test func aWorkingDayPostsFiveIncidentsAndFiveResolutions() async throws {
    try await runScript("Process/Incidents/test_working_day.py", ["OnTaffrail"])
      .expect("test_five_", "\nOK", status: 0)
  }
}
