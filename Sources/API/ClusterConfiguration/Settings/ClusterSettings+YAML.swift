import KubernetesCore
import YAMLDocument

extension ClusterSettings {
  /// Parses the settings of a cluster of hosts: the cluster-wide keys of `cluster.conf`, all optional.
  ///
  /// - Parameters:
  ///   - path: Names the source in messages.
  ///   - warn: Takes a message for each part of a valid text that is ignored or ambiguous.
  /// - Throws: `ConfigurationError` with every error found.
  public static func parse(settings text: String, path: String, warn: (String) -> Void = { _ in })
    throws -> ClusterSettings
  {
    let defaults = ClusterSettings(settings: .hostDefaults)
    return try ConfigurationReader.read(yaml: text, path: path) { root, reader in
      guard let root else { return defaults }
      let local = ClusterConfiguration.localKeys
      guard var top = reader.section(root, path: "", line: 1, allowed: keys + local) else {
        return nil
      }
      for entry in local.compactMap({ top.entries.removeValue(forKey: $0) }) {
        reader.report(entry, "applies only to `taffrail up`; remove it from the cluster settings")
      }
      let implied = [
        "name": defaults.name, "podRange": "\(defaults.podRanges)",
        "serviceRange": "\(defaults.serviceRanges)",
      ]
      for (key, text) in implied where top.entries[key] == nil {
        top.entries[key] = .init(value: YAMLNode(text), line: 0, key: key)
      }
      let result = read(top, over: defaults.settings, hasNodeNetwork: false, reader: &reader)
      for warning in reader.warnings { warn(warning.text(path: path)) }
      return result.cluster
    }
  }

  /// Reads a file of cluster settings.
  public static func load(settingsFile path: String, warn: (String) -> Void = { _ in }) throws
    -> ClusterSettings
  {
    try parse(settings: try ClusterConfiguration.text(ofFile: path), path: path, warn: warn)
  }

  /// Reads the cluster-wide keys. The parts that are valid are returned even if others are not, so
  /// that the caller can report further errors.
  static func read(
    _ top: ConfigurationReader.Section, over defaults: ServerSettings, hasNodeNetwork: Bool,
    reader: inout ConfigurationReader
  ) -> (cluster: ClusterSettings?, settings: ServerSettings, ranges: ClusterConfiguration.Ranges?) {
    let nameForm = "a name of lower-case letters, digits and -, at most 63 characters"
    let name = reader.value(top, "name", expected: nameForm) { DNSLabel.isValid($0) ? $0 : nil }
    var cluster = ClusterSettings(settings: defaults)
    cluster.settings.read(top, reader: &reader)
    for (key, message) in cluster.settings.conflicts {
      reader.report(top.entries[String(key.prefix { $0 != "." })]?.line ?? top.line, key, message)
    }
    let ranges = ClusterConfiguration.readRanges(
      top, hasNodeNetwork: hasNodeNetwork, reader: &reader)
    guard let name, let ranges else { return (nil, cluster.settings, ranges) }
    (cluster.name, cluster.podRanges, cluster.serviceRanges) = (
      name.value, ranges.pod, ranges.service
    )
    return (cluster, cluster.settings, ranges)
  }

  /// Returns the settings as YAML, with the ranges that `init` was given as flags.
  ///
  /// - Throws: `ConfigurationError` if a range is invalid or the two overlap.
  public func settingsText(podRange: String? = nil, serviceRange: String? = nil) throws -> String {
    let text = """
      name: \(name.debugDescription)
      # The two ranges cannot change after `taffrail init`.
      podRange: \((podRange ?? "\(podRanges)").debugDescription)
      serviceRange: \((serviceRange ?? "\(serviceRanges)").debugDescription)

      \(settings.yaml)
      """
    do {
      _ = try Self.parse(settings: text, path: "the cluster settings")
    } catch var error as ConfigurationError {
      // The user did not write this text, so its line numbers would mislead.
      for index in error.problems.indices { error.problems[index].line = 0 }
      throw error
    }
    return text
  }
}
