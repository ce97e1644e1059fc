import KubernetesCore
import Testing

/// Fails on ARM64 without the code generator flag in `Package.swift`.
struct AsyncArgumentTests {
  private func describe(_ address: IPAddress, _ port: Int) async -> String { "\(address) \(port)" }

  @Test func anAsyncCallReceivesA128BitValueAndTheArgumentAfterIt() async throws {
    let address = try #require(IPAddress("2001:db8::1"))
    #expect(await describe(address, 443) == "2001:db8::1 443")
  }
}
