/// A built-in part of the node's network that `disable` turns off.
public enum NodeServiceName: String, Sendable, CaseIterable {
  case network
  case serviceProxy = "service-proxy"
  case networkPolicy = "network-policy"
  case dns

  /// The valid names, for messages.
  static var choices: String { allCases.map(\.rawValue).joined(separator: ", ") }

  /// Parses a comma-separated list.
  public static func set(parsing text: String) throws(SettingError) -> Set<NodeServiceName> {
    var names: Set<NodeServiceName> = []
    for entry in text.split(separator: ",") {
      guard let name = NodeServiceName(rawValue: String(entry.filter { $0 != " " })) else {
        throw SettingError("unknown node service '\(entry)'; use one of \(choices)")
      }
      names.insert(name)
    }
    return names
  }

  /// Formats names as `set(parsing:)` reads them.
  public static func text(_ names: Set<NodeServiceName>) -> String {
    allCases.filter(names.contains).map(\.rawValue).joined(separator: ",")
  }
}
