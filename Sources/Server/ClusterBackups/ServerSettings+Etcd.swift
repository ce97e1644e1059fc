import ClusterConfiguration
import EtcdStore

extension EtcdConfiguration {
  /// - Parameter settings: Has absolute paths; see `resolved(in:)`.
  public init(_ settings: ServerSettings.Etcd) throws(EtcdError) {
    func file(_ path: String) -> String? { path.isEmpty ? nil : path }
    try self.init(
      servers: settings.servers, caFile: file(settings.caFile),
      certificateFile: file(settings.certFile), keyFile: file(settings.keyFile),
      prefix: settings.prefix)
  }
}

extension ServerSettings.Etcd {
  /// Returns the settings with their paths resolved against the data directory.
  public func resolved(in home: TaffrailHome) -> ServerSettings.Etcd {
    var resolved = self
    for field in [\ServerSettings.Etcd.caFile, \.certFile, \.keyFile]
    where !self[keyPath: field].isEmpty {
      resolved[keyPath: field] = home.resolve(self[keyPath: field])
    }
    return resolved
  }
}

extension ServerSettings {
  /// Half of the quota at most, because etcd reuses the space of compacted history only with delay.
  package var etcdRetention: EtcdRetention? {
    guard etcd.compaction else { return nil }
    return EtcdRetention(
      milliseconds: UInt64(logRetention.timeSeconds) * 1_000,
      bytes: Int64(min(logRetention.bytes, etcd.quotaBytes / 2)))
  }
}
