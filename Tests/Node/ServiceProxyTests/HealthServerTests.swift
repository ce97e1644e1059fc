import Glibc
import KubernetesCore
import Logging
import Synchronization
import Testing

@testable import ServiceProxy

struct HealthServerTests {
  /// What the server sends until it ends the connection.
  private static func ask(_ port: Int, _ request: String) -> String {
    let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    defer { close(socket) }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = UInt16(port).bigEndian
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    let isConnected = withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
      }
    }
    guard isConnected else { return "" }
    send(socket, request, request.utf8.count, 0)
    var (text, buffer) = ("", [UInt8](repeating: 0, count: 4_096))
    while case let count = recv(socket, &buffer, buffer.count, 0), count > 0 {
      text += String(decoding: buffer[..<count], as: UTF8.self)
    }
    return text
  }

  @Test func answersWhoeverAsks() async throws {
    let isGood = Mutex(true)
    let server = try await HealthServer.start(port: 0) { path in
      path == "/healthz"
        ? HealthAnswer(isGood: isGood.withLock { $0 }, body: "{}", weight: 3) : nil
    }
    let end = "HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
    let good = Self.ask(server.boundPort, "GET /healthz?x=1 \(end)")
    #expect(good.hasPrefix("HTTP/1.1 200 OK\r\n") && good.hasSuffix("\r\n\r\n{}"))
    #expect(good.contains("X-Load-Balancing-Endpoint-Weight: 3\r\n"))
    isGood.withLock { $0 = false }
    let two = Self.ask(
      server.boundPort, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\nHEAD /healthz \(end)")
    #expect(two.split(separator: "HTTP/1.1 503 Service Unavailable\r\n").count == 2)
    #expect(Self.ask(server.boundPort, "GET / \(end)").hasPrefix("HTTP/1.1 404 Not Found\r\n"))
    #expect(Self.ask(server.boundPort, "nonsense\r\n\r\n").contains("400"))
    await server.shutDown()
    #expect(Self.ask(server.boundPort, "GET /healthz \(end)") == "")
  }

  @Test(
    arguments: [
      (HealthPorts.statusPort, "/proxyMode", "nftables"),
      (HealthPorts.statusPort, "/healthz", "ok"),
      (HealthPorts.statusPort, "/livez", nil), (HealthPorts.proxyPort, "/proxyMode", nil),
    ] as [(Int, String, String?)])
  func tellsWhoIsOnTheNodeHowItForwards(port: Int, path: String, body: String?) {
    let ports = HealthPorts(families: [.ipv4], node: { nil }, logger: Logger(label: "test"))
    let answer = ports.answer(port, path, family: .ipv4)
    #expect(answer?.body == body && answer?.isText ?? true)
  }
}
