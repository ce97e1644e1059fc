import Foundation

/// The address and credentials of an etcd cluster, and the key prefix of one Taffrail cluster.
public struct EtcdConfiguration: Sendable {
  /// The client URL of one etcd member.
  struct Endpoint: Sendable, Hashable {
    var url: String
    var host: String
    var port: Int
    var usesTLS: Bool
  }

  let endpoints: [Endpoint]
  let caFile: String?
  let credentials: (certificate: String, key: String)?
  /// Ends with a slash.
  public let prefix: String

  /// - Parameters:
  ///   - servers: Client URLs. The port defaults to 2379.
  ///   - caFile: Verifies the members' certificates; `nil` selects the system's CAs.
  /// - Throws: `EtcdError.unusable` for a malformed URL, an unreadable file, or TLS files that
  ///   would be ignored.
  public init(
    servers: [String], caFile: String? = nil, certificateFile: String? = nil,
    keyFile: String? = nil, prefix: String
  ) throws(EtcdError) {
    guard !servers.isEmpty else { throw .unusable("--etcd-servers needs at least one URL") }
    endpoints = try servers.map(Self.endpoint)
    guard (certificateFile == nil) == (keyFile == nil) else {
      throw .unusable("--etcd-certfile and --etcd-keyfile must be given together")
    }
    let files = [caFile, certificateFile, keyFile].compactMap { $0 }
    if let plain = endpoints.first(where: { !$0.usesTLS }),
      !files.isEmpty || endpoints.contains(where: \.usesTLS)
    {
      throw .unusable("TLS is configured for etcd, but \(plain.url) is plain HTTP; use https://")
    }
    if let file = files.first(where: { !FileManager.default.isReadableFile(atPath: $0) }) {
      throw .unusable("cannot read \(file); check the paths of the etcd CA, certificate and key")
    }
    self.caFile = caFile
    credentials = certificateFile.flatMap { certificate in keyFile.map { (certificate, $0) } }
    self.prefix = prefix.hasSuffix("/") ? prefix : prefix + "/"
  }

  public var servers: [String] { endpoints.map(\.url) }

  private static func endpoint(_ text: String) throws(EtcdError) -> Endpoint {
    guard let url = URLComponents(string: text), let scheme = url.scheme,
      ["http", "https"].contains(scheme), ["", "/"].contains(url.path), url.user == nil,
      url.query == nil, (1...65_535).contains(url.port ?? 2379),
      let host = url.host?.trimmingCharacters(in: ["[", "]"]), !host.isEmpty
    else {
      throw .unusable(
        "\(text.debugDescription) is not an etcd URL; use http://HOST:PORT or https://HOST:PORT")
    }
    return Endpoint(url: text, host: host, port: url.port ?? 2379, usesTLS: scheme == "https")
  }
}
