import KubernetesCore
import NIOCore
import NIOPosix

/// The addresses that the pod, service and node proxies may connect to.
///
/// The host comes from an object's status, which users and nodes write. Loopback, link-local,
/// multicast and unspecified addresses would expose services that trust the server's own host.
enum ProxyAddress {
  private static let notAllowed = APIStatus.badRequest("address not allowed")
  private static let mappedPrefix = [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF]

  /// Returns whether `text` is a global unicast IP address. An IPv4-mapped IPv6 address counts as
  /// the IPv4 address that it reaches.
  static func isAllowed(_ text: String) -> Bool {
    guard let address = IPAddress(text) else { return false }
    guard address.isIPv6, address.bytes.starts(with: mappedPrefix) else {
      return address.isGlobalUnicast
    }
    return isAllowed(address.bytes.suffix(4).map { String($0) }.joined(separator: "."))
  }

  /// Throws 400 unless `address` is allowed.
  static func check(_ address: String) throws(APIStatus) {
    guard isAllowed(address) else { throw notAllowed }
  }

  /// Returns the allowed IP address of a host name or address.
  ///
  /// The caller must connect to the result: a second lookup of the name could give another address.
  ///
  /// - Throws: 400 if the name is unknown or its address is not allowed.
  static func resolve(_ host: String) async throws(APIStatus) -> String {
    var address = host
    if IPAddress(host) == nil {
      let found = try? await NIOThreadPool.singleton.runIfActive {
        try SocketAddress.makeAddressResolvingHost(host, port: 0)
      }
      guard let resolved = found?.ipAddress else {
        throw .badRequest("lookup \(host): no such host")
      }
      address = resolved
    }
    try check(address)
    return address
  }
}
