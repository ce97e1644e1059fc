import JSONDocument
import KubernetesCore

/// The metadata by which tools recognize their objects. A change keeps it without its values.
package struct ObjectMarks: Sendable, Hashable {
  private static let maximumCount: Int = 64
  private static let maximumValueBytes: Int = 1_024

  /// An object with only its kind, its controller, the names of its field managers, and the labels
  /// and annotations whose keys have a prefix.
  package let json: JSONValue

  init(json: JSONValue) { self.json = json }

  init(of object: JSONValue) {
    func marks(_ map: MapView<String>) -> [(key: String, value: String)] {
      let all = map.dictionary.filter { key, value in
        key.utf8.contains(0x2F) && value.utf8.count <= Self.maximumValueBytes
          && !value.hasPrefix("{") && !value.hasPrefix(SecretRedaction.marker.dropLast())
      }
      return Array(all.sorted { $0.key < $1.key }.prefix(Self.maximumCount))
    }
    let meta = object.meta
    var json: JSONValue = ["kind": .string(CoreV1.Pod(object).kind)]
    for (key, value) in marks(meta.labels) { json.meta.labels[key] = value }
    for (key, value) in marks(meta.annotations) { json.meta.annotations[key] = value }
    json.meta.ownerReferences = meta.controller.map { [$0] } ?? []
    let managers = meta.managedFields.filter(\.subresource.isEmpty).prefix(Self.maximumCount)
    json["managers"] = .array(managers.map { .string($0.manager) })
    self.json = json
  }

  package var kind: String { CoreV1.Pod(json).kind }
  package var controller: OwnerReference? { json.meta.controller }
  package var managers: [String] { json["managers"]?.arrayValue?.compactMap(\.stringValue) ?? [] }

  package func label(_ key: String) -> String? { json.meta.label(key) }
  package func annotation(_ key: String) -> String? { json.meta.annotation(key) }
}
