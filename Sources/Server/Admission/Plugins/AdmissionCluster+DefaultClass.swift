import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

extension AdmissionCluster {
  /// Returns the name of the newest class that has one of `annotations` set to `true`. Ties go to
  /// the first by name.
  func defaultClass(_ resource: String, group: String, annotations: [String]) -> String? {
    let prefix = Key(resource: resource, group: group, namespace: nil, name: "")
    var newest: (time: String, name: String)?
    for entry in entries(prefix: prefix) {
      guard let value = try? JSONValue(parsing: entry.value),
        annotations.contains(where: { value.meta.annotations[$0] == "true" })
      else { continue }
      let time = value.at("metadata", "creationTimestamp")?.stringValue ?? ""
      if newest.map({ time > $0.time }) ?? true { newest = (time, value.meta.name) }
    }
    return newest?.name
  }
}
