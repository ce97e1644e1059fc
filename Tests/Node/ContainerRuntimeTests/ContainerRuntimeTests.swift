import Foundation
import GRPCNIOTransportHTTP2Posix
import NIOCore
import Testing

@testable import ConnectionSupport
@testable import ContainerRuntime

@Suite struct ContainerRuntimeClientTests {
  @Test(arguments: ["http://x", "containerd.sock", "", "unix://relative/path"])
  func refusesAnEndpointThatIsNoSocket(endpoint: String) {
    #expect(throws: ContainerRuntimeError.self) { try ContainerRuntimeClient(endpoint: endpoint) }
  }

  @Test func refusesAPathLongerThanTheKernelTakes() {
    #expect(throws: ContainerRuntimeError.self) {
      try ContainerRuntimeClient(endpoint: "unix:///" + String(repeating: "x", count: 107))
    }
  }

  @Test func reconnectsAsOftenAsUpstream() {
    #expect(ContainerRuntimeClient.reconnectBackoff.max == .seconds(3))
  }

  @Test func aRuntimeThatIsNotThereIsUnavailable() async throws {
    let client = try ContainerRuntimeClient(
      endpoint: "unix:///tmp/no-such-\(UUID().uuidString.prefix(8)).sock")
    let running = Task { try await client.run() }
    defer { running.cancel() }
    await #expect(throws: ContainerRuntimeError.self) { try await client.version() }
    client.close()
  }
}

@Suite struct PingFilterTests {
  private func frame(_ type: UInt8, flags: UInt8 = 0, _ payload: [UInt8]) -> [UInt8] {
    [0, 0, UInt8(payload.count), type, flags, 0, 0, 0, 1] + payload
  }

  /// However the bytes are cut.
  @Test(arguments: [1, 2, 5, 9, 10, 17, 1000])
  func answersPingsAndPassesTheRest(size: Int) {
    let ping: [UInt8] = [1, 2, 3, 4, 5, 6, 7, 8]
    let others = [
      frame(0, [UInt8](repeating: 6, count: 40)), frame(6, flags: 1, ping), frame(4, []),
    ]
    let input = others[0] + frame(6, ping) + others[1] + frame(6, ping) + others[2]
    var filter = PingFilter()
    var rest: [UInt8] = []
    var answers: [UInt8] = []
    for start in stride(from: 0, to: input.count, by: size) {
      let part = input[start..<min(start + size, input.count)]
      let (passed, answered) = filter.filter(ByteBuffer(bytes: part))
      rest += passed.readableBytesView
      answers += answered.readableBytesView
    }
    #expect(rest == others.flatMap { $0 })
    #expect(answers == frame(6, flags: 1, ping) + frame(6, flags: 1, ping))
  }
}
