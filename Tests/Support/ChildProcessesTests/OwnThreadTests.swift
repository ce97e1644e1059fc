import Testing

@testable import ChildProcesses

@Suite struct OwnThreadTests {
  struct Problem: Error {}

  @Test func whatItComesToIsHandedOver() async {
    #expect(await OwnThread.value { 7 } == 7)
    await #expect(throws: Problem.self) {
      try await OwnThread.value { () throws -> Int in throw Problem() }
    }
  }
}
