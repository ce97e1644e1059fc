import ClusterConfiguration
import EventStore
import Foundation
import Outbound
import S3Client
import UserText

extension S3Bucket {
  /// Reads the credentials and CAs that `settings` name. Sends no request.
  ///
  /// - Parameter environment: Supplies `HTTPS_PROXY` and `NO_PROXY`.
  public init(
    _ settings: S3Settings, environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws {
    guard let location = settings.location, let endpoint = settings.endpoint else {
      throw BackupError("backups.s3.url and backups.s3.endpoint must both be set")
    }
    if let error = settings.addressingError { throw BackupError(error) }
    let isVirtual = settings.addressing == .virtual
    let host = isVirtual ? "\(location.bucket).\(endpoint.host)" : endpoint.host
    let rules = endpoint.usesTLS ? ProxyRules(environment) : .direct
    let proxy: ProxyServer?
    do { proxy = try rules.proxy(host: host, port: endpoint.port) } catch {
      throw BackupError("\(error)")
    }
    let connection = try S3Connection(
      host: host, port: endpoint.port, usesTLS: endpoint.usesTLS,
      caFile: settings.caFile.isEmpty ? nil : settings.caFile, region: settings.region,
      credentials: try S3Credentials(file: settings.credentialsFile), isVirtualHost: isVirtual,
      proxy: proxy)
    self.init(connection: connection, name: location.bucket, prefix: location.prefix)
  }
}

extension S3Credentials {
  /// Reads a credentials file, or the environment if `file` is empty.
  public init(file: String) throws {
    guard !file.isEmpty else {
      try self.init(
        variables: ProcessInfo.processInfo.environment,
        source: "an S3 credentials file or the environment")
      return
    }
    guard let handle = FileHandle(forReadingAtPath: file) else {
      throw BackupError(
        "cannot open the S3 credentials file \(file): \(String(cString: strerror(errno)))")
    }
    defer { try? handle.close() }
    let bytes = [UInt8]((try? handle.read(upToCount: 1 << 20)) ?? Data())
    // A comment in another encoding does no harm, and values are checked.
    let text = String(decoding: UserText.normalized(bytes), as: UTF8.self)
    try self.init(
      text: text, source: "the S3 credentials file \(file)",
      profile: ProcessInfo.processInfo.environment["AWS_PROFILE"])
  }
}
