import Foundation
import Yams

extension KubeConfiguration {
  /// Reads the files of a `KUBECONFIG` list by kubectl's rules: missing files are skipped, and the
  /// first file to set `current-context` or a name wins.
  ///
  /// Credentials merged from several files are not reloaded.
  public static func load(paths: [String], context: String? = nil) throws -> KubeConfiguration {
    let name = paths.joined(separator: ":")
    let existing = paths.filter { FileManager.default.fileExists(atPath: $0) }
    guard existing.count > 1 else {
      return try load(path: existing.first ?? name, context: context)
    }
    var merged = Node.Mapping([])
    for path in existing {
      let root: Node?
      do { root = try Yams.compose(yaml: String(contentsOfFile: path, encoding: .utf8)) } catch {
        throw KubeConfigurationError("cannot read the kubeconfig \(path): \(error)")
      }
      if merged["current-context"] == nil, root?["current-context"]?.string?.isEmpty == false {
        merged["current-context"] = root?["current-context"]
      }
      for (list, key) in [("contexts", "context"), ("clusters", "cluster"), ("users", "user")] {
        let entries = (root?[list]?.array() ?? []).map { anchoring($0, key: key, at: path) }
        merged[list] = Node((merged[list]?.array() ?? []) + entries)
      }
    }
    var configuration = try parse(
      Yams.serialize(node: .mapping(merged)), path: name, context: context)
    configuration.source = nil
    return configuration
  }

  /// Makes the file references of an entry absolute; they are relative to the file that has them.
  private static func anchoring(_ entry: Node, key: String, at path: String) -> Node {
    var entry = entry
    let directory = URL(fileURLWithPath: path).deletingLastPathComponent().path
    for field in ["certificate-authority", "client-certificate", "client-key", "tokenFile"] {
      if let file = entry[key]?[field]?.string, !file.isEmpty, !file.hasPrefix("/") {
        entry[key]?[field] = Node("\(directory)/\(file)")
      }
    }
    return entry
  }
}
