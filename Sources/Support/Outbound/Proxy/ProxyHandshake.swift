import Foundation
import NIOCore

/// The client's side of opening a tunnel: HTTP CONNECT (RFC 9110) or SOCKS5 (RFC 1928 and 1929).
struct ProxyHandshake {
  enum Step: Equatable {
    case wait
    case send([UInt8])
    case established
  }

  typealias Failure = ProxyError

  private enum Expected {
    case httpResponse, method, authentication, reply
  }

  private static let maximumResponseBytes: Int = 64 << 10
  private static let socksVersion: UInt8 = 5
  private static let noAuthentication: UInt8 = 0
  private static let passwordAuthentication: UInt8 = 2
  private static let ipv4: UInt8 = 1
  private static let domainName: UInt8 = 3
  private static let ipv6: UInt8 = 4

  private let proxy: ProxyServer
  private let host: String
  private let port: Int
  private var expected: Expected
  private var received: [UInt8] = []

  /// - Parameter host: The server to reach. The proxy resolves a name.
  init(proxy: ProxyServer, host: String, port: Int) {
    self.proxy = proxy
    self.host = host
    self.port = port
    expected = proxy.scheme == .socks5 ? .method : .httpResponse
  }

  /// The first bytes to send.
  var greeting: [UInt8] {
    guard proxy.scheme != .socks5 else {
      let methods =
        [Self.noAuthentication] + (proxy.username == nil ? [] : [Self.passwordAuthentication])
      return [Self.socksVersion, UInt8(methods.count)] + methods
    }
    let authority = Connector.authority(host: host, port: port)
    var lines = ["CONNECT \(authority) HTTP/1.1", "Host: \(authority)"]
    if let username = proxy.username {
      let basic = Data("\(username):\(proxy.password)".utf8).base64EncodedString()
      lines.append("Proxy-Authorization: Basic \(basic)")
    }
    return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8)
  }

  /// Consumes bytes from the proxy. Neither TLS nor HTTP servers speak first, so no tunnel data
  /// follows the last response.
  mutating func receive(_ bytes: some Sequence<UInt8>) throws(Failure) -> Step {
    received += bytes
    if expected == .httpResponse { return try httpStep() }
    guard received.count >= 2 else { return .wait }
    guard expected == .authentication || received[0] == Self.socksVersion else {
      throw Failure(
        description: "the proxy does not speak SOCKS5; check the scheme of the proxy's URL")
    }
    switch (expected, received[1]) {
    case (.method, Self.noAuthentication), (.authentication, 0):
      (expected, received) = (.reply, [])
      let target = try address() + [UInt8(truncatingIfNeeded: port >> 8), UInt8(port & 0xFF)]
      return .send([Self.socksVersion, 1, 0] + target)
    case (.method, Self.passwordAuthentication) where proxy.username != nil:
      (expected, received) = (.authentication, [])
      return .send(try [1] + Self.counted(proxy.username ?? "") + Self.counted(proxy.password))
    case (.reply, 0):
      guard received.count >= 5 else { return .wait }
      let addressBytes = [Self.ipv4: 4, Self.ipv6: 16][received[3]] ?? 1 + Int(received[4])
      return received.count >= 6 + addressBytes ? .established : .wait
    case (.reply, let code):
      throw Failure(description: "the proxy did not connect to the server (SOCKS5 reply \(code))")
    default:
      throw Failure(
        description: "the proxy denied access; check the credentials in the proxy's URL")
    }
  }

  private func httpStep() throws(Failure) -> Step {
    let isComplete = ["\n\r\n", "\n\n"].contains { received.firstRange(of: $0.utf8) != nil }
    guard isComplete || received.count > Self.maximumResponseBytes else { return .wait }
    let words = String(decoding: received.prefix(12), as: UTF8.self).split(separator: " ")
    guard isComplete, words.count == 2, words[0].hasPrefix("HTTP/"), let status = Int(words[1])
    else {
      throw Failure(
        description: "the proxy does not speak HTTP; check the scheme of the proxy's URL")
    }
    guard (200..<300).contains(status) else {
      let advice = status == 407 ? "; check the credentials in the proxy's URL" : ""
      throw Failure(description: "the proxy returned status \(status)\(advice)")
    }
    return .established
  }

  private func address() throws(Failure) -> [UInt8] {
    switch try? SocketAddress(ipAddress: host, port: 0) {
    case .v4(let socket): [Self.ipv4] + withUnsafeBytes(of: socket.address.sin_addr) { Array($0) }
    case .v6(let socket): [Self.ipv6] + withUnsafeBytes(of: socket.address.sin6_addr) { Array($0) }
    default: try [Self.domainName] + Self.counted(host)
    }
  }

  private static func counted(_ text: String) throws(Failure) -> [UInt8] {
    guard let count = UInt8(exactly: text.utf8.count) else {
      throw Failure(description: "SOCKS5 limits a host, user name or password to 255 bytes")
    }
    return [count] + text.utf8
  }
}
