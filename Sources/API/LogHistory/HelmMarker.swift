import JSONDocument
import Keyspace
import KubernetesCore

/// The part that an object plays in a Helm release, read from its labels and annotations.
package struct HelmMarker: Sendable, Hashable {
  /// The Secret or ConfigMap in which Helm stores one revision of a release.
  package struct Record: Sendable, Hashable {
    package var version: Int
    /// Such as `pending-upgrade`, `deployed` or `failed`.
    package var status: String
  }

  package static let recordPrefix: String = "sh.helm.release.v1."

  package var namespace: String
  package var release: String
  /// Nil for an object that the release manages.
  package var record: Record?

  /// Whether a Helm run is in progress; nil unless this is a release record.
  package var isRunning: Bool? {
    record.map { $0.status.hasPrefix("pending") || $0.status == "uninstalling" }
  }

  package var releaseID: String { "\(namespace)/\(release)" }

  /// Whether the key has the name of a release record.
  package static func isRecord(_ key: Key) -> Bool {
    guard ["secrets", "configmaps"].contains(key.resourceName) else { return false }
    return ObjectReference(key: key)?.name?.hasPrefix(recordPrefix) ?? false
  }
}

extension HelmMarker {
  /// Fails for an object that is not part of a release. Helm does not mark hooks and CRDs.
  package init?(key: Key, object: JSONValue?) {
    guard let metadata = object?["metadata"].map(MetaV1.ObjectMeta.init) else { return nil }
    let labels = metadata.labels
    if Self.isRecord(key), let name = labels["name"], let status = labels["status"],
      let version = labels["version"].flatMap({ Int($0) })
    {
      self.init(
        namespace: ObjectReference(key: key)?.namespace ?? "", release: name,
        record: Record(version: version, status: status))
    } else if let name = metadata.annotations["meta.helm.sh/release-name"],
      let namespace = metadata.annotations["meta.helm.sh/release-namespace"],
      name != SecretRedaction.marker
    {
      self.init(namespace: namespace, release: name, record: nil)
    } else {
      return nil
    }
  }

  var json: JSONValue {
    var result: JSONValue = ["namespace": .string(namespace), "release": .string(release)]
    result["version"] = record.map { .int(Int64($0.version)) }
    result["status"] = record.map { .string($0.status) }
    return result
  }

  init(json: JSONValue) {
    let version = Int(clamping: json["version"]?.intValue ?? 0)
    self.init(
      namespace: json["namespace"]?.stringValue ?? "", release: json["release"]?.stringValue ?? "",
      record: json["status"]?.stringValue.map { Record(version: version, status: $0) })
  }
}
