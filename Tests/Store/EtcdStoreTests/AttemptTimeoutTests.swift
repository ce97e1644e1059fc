import Testing

@testable import EtcdStore

@Suite struct AttemptTimeoutTests {
  @Test func anExpiryDoublesTheTimeoutAndSuccessesRestoreIt() async throws {
    let timeout = AttemptTimeout()
    await #expect(throws: CancellationError.self) {
      try await timeout.measuring { (given: Duration) async throws -> Void in
        try await Task.sleep(for: given)
        throw CancellationError()
      }
    }
    var given: [Duration] = []
    for _ in 0..<200 { given.append(try await timeout.measuring { $0 }) }
    #expect(given.first == .seconds(4) && given.contains(.seconds(2)))
  }
}
