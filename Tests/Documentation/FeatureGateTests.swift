import ChildProcesses
import Foundation
import TestSupport
import Testing

/// Checks that the manual's list of feature gates is generated from the current table.
struct FeatureGateTests {
  @Test func theManualMatchesTheTable() throws {
    let result = try ChildProcess.run(
      ["python3", Repository.path("tools/feature-gates/gates.py"), "--check"], joinsErrors: true)
    #expect(Int(result.exit.status) == 0, "\(result.outputText)")
  }
}
