import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Finds the default among the classes of one kind, and parses each class once.
struct DefaultClasses: Sendable {
  private let prefix: Key
  /// The name and creation time of each class if it is marked as default, otherwise `nil`.
  private let candidates: CompiledObjects<(time: String, name: String)?>

  /// - Parameter annotations: A class is a default if one of them is `true`.
  init(_ resource: String, group: String, annotations: [String]) {
    prefix = Key(resource: resource, group: group, namespace: nil, name: "")
    candidates = CompiledObjects { value in
      guard annotations.contains(where: { value.meta.annotation($0) == "true" }) else { return nil }
      return (value.meta.creationText, value.meta.name)
    }
  }

  /// Returns the name of the newest default class. Ties go to the first by name.
  func name(in cluster: AdmissionCluster) -> String? {
    var newest: (time: String, name: String)?
    for entry in cluster.entries(prefix: prefix) {
      guard let candidate = try? candidates.value(of: entry) else { continue }
      if newest.map({ candidate.time > $0.time }) ?? true { newest = candidate }
    }
    return newest?.name
  }
}
