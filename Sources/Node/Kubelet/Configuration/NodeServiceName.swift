/// A node service that `--disable` can switch off.
public enum NodeServiceName: String, Sendable, CaseIterable {
  case network
  case serviceProxy = "service-proxy"
  case networkPolicy = "network-policy"
  case dns

  /// Parses a comma-separated list, which may be empty.
  public static func set(parsing text: String) throws(KubeletSettingError) -> Set<NodeServiceName> {
    var names: Set<NodeServiceName> = []
    for entry in text.split(separator: ",") {
      guard let name = NodeServiceName(rawValue: String(entry.filter { $0 != " " })) else {
        let known = allCases.map(\.rawValue).joined(separator: ", ")
        throw KubeletSettingError("unknown node service '\(entry)'; use one of \(known)")
      }
      names.insert(name)
    }
    return names
  }
}
